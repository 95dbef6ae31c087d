package main

import (
	"encoding/json"
	"slices"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

// broadcast relays messages through the first node, in batches that collect for the given delay.
func broadcast(delay time.Duration) {
	var mu sync.Mutex
	var messages []int
	seen := map[int]bool{}
	out := newOutbox[int](delay)
	learn := func(from string, values ...int) (body, error) {
		mu.Lock()
		defer mu.Unlock()
		hub := node.NodeIDs()[0]
		for _, value := range values {
			if seen[value] || (bug == "keeps-5" && len(seen) == 5) {
				continue
			}
			seen[value] = true
			messages = append(messages, value)
			for _, peer := range peers() {
				isNeighbor := peer == hub || node.ID() == hub
				if isNeighbor && peer != from && (bug != "no-relay" || from[0] == 'c') {
					out.add(peer, value)
				}
			}
		}
		return body{}, nil
	}
	handle("topology", func(string, body) (body, error) { return body{}, nil })
	handle("broadcast", func(from string, request struct{ Message int }) (body, error) {
		return learn(from, request.Message)
	})
	handle("gossip", func(from string, request struct{ Items []int }) (body, error) {
		return learn(from, request.Items...)
	})
	handle("read", func(string, body) (body, error) {
		mu.Lock()
		defer mu.Unlock()
		return body{"messages": messages}, nil
	})
}

// flood sends each new message once to every neighbor but its sender, as in Maelstrom's guide.
func flood() {
	var mu sync.Mutex
	var messages []int
	var neighbors []string
	handle("topology", func(_ string, request struct{ Topology map[string][]string }) (body, error) {
		mu.Lock()
		defer mu.Unlock()
		neighbors = request.Topology[node.ID()]
		return body{}, nil
	})
	learn := func(from string, value int) (err error) {
		mu.Lock()
		defer mu.Unlock()
		if slices.Contains(messages, value) {
			return nil
		}
		messages = append(messages, value)
		for _, peer := range neighbors {
			if peer != from && err == nil {
				err = node.Send(peer, body{"type": "gossip", "message": value})
			}
		}
		return err
	}
	handle("broadcast", func(from string, request struct{ Message int }) (body, error) {
		return body{}, learn(from, request.Message)
	})
	node.Handle("gossip", func(message maelstrom.Message) error {
		var request struct{ Message int }
		if err := json.Unmarshal(message.Body, &request); err != nil {
			return err
		}
		return learn(message.Src, request.Message)
	})
	handle("read", func(string, body) (body, error) {
		mu.Lock()
		defer mu.Unlock()
		return body{"messages": messages}, nil
	})
}
