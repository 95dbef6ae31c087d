// Command glomers solves the Gossip Glomers challenges with Maelstrom's Go library.
//
// Each build is one solution, with at most one planted bug:
//
//	go build -ldflags "-X main.solution=broadcast -X main.bug=no-retry"
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"sync/atomic"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

var (
	solution = "echo"
	bug      string
	node     = maelstrom.NewNode()
)

type body = map[string]any

func main() {
	map[string]func(){
		"echo":       echo,
		"unique-ids": uniqueIDs,
		"broadcast":  func() { broadcast(50 * time.Millisecond) },
		"batched":    func() { broadcast(400 * time.Millisecond) },
		"flood":      flood,
		"counter":    counter,
		"kafka-cas":  func() { kafka(false) },
		"kafka":      func() { kafka(true) },
		"txn":        transactions,
	}[solution]()
	if err := node.Run(); err != nil {
		log.Fatal(err)
	}
}

// handle serves requests of one type, whose bodies decode to T.
func handle[T any](kind string, serve func(from string, request T) (body, error)) {
	node.Handle(kind, func(message maelstrom.Message) error {
		var request T
		if err := json.Unmarshal(message.Body, &request); err != nil {
			return err
		}
		reply, err := serve(message.Src, request)
		if err != nil {
			return err
		}
		reply["type"] = kind + "_ok"
		return node.Reply(message, reply)
	})
}

// peers lists the other nodes.
func peers() (others []string) {
	for _, id := range node.NodeIDs() {
		if id != node.ID() {
			others = append(others, id)
		}
	}
	return others
}

func echo() {
	handle("echo", func(_ string, request body) (body, error) {
		return body{"echo": request["echo"]}, nil
	})
}

func uniqueIDs() {
	var count atomic.Int64
	handle("generate", func(string, body) (body, error) {
		if bug == "timestamp" {
			return body{"id": time.Now().UnixMilli()}, nil
		}
		return body{"id": fmt.Sprint(node.ID(), "-", count.Add(1))}, nil
	})
}
