// Reliable broadcast, with goroutines and a ticker.
package main

import (
	"encoding/json"
	"log"
	"os"
	"slices"
	"time"
)

const tickInterval = 250 * time.Millisecond

// Fields are the fields of a message to send.
type Fields map[string]any

// Message is a received message.
type Message struct {
	Src  string
	Body Body
}

// Node sends and receives messages. All handlers run on one goroutine, so they need no locks.
type Node struct {
	ID    string
	Nodes []string // All nodes, including this one.
	Peers []string // The other nodes.
	inbox chan Message
}

// NewNode starts to read stdin, and answers the init message.
func NewNode() *Node {
	n := &Node{inbox: make(chan Message)}
	go func() {
		defer close(n.inbox)
		for in := json.NewDecoder(os.Stdin); in.More(); {
			var m Message
			check(in.Decode(&m))
			n.inbox <- m
		}
	}()
	first := <-n.inbox
	n.ID, n.Nodes = first.Body.NodeID, first.Body.NodeIDs
	for _, node := range n.Nodes {
		if node != n.ID {
			n.Peers = append(n.Peers, node)
		}
	}
	n.Reply(first, nil)
	return n
}

// Send sends a message of the given type.
func (n *Node) Send(dest, kind string, fields Fields) {
	body := Fields{"type": kind}
	for name, value := range fields {
		body[name] = value
	}
	check(json.NewEncoder(os.Stdout).Encode(Fields{"src": n.ID, "dest": dest, "body": body}))
}

// Reply answers a request of type T with T_ok, unless the fields have another type.
func (n *Node) Reply(request Message, fields Fields) {
	body := Fields{"in_reply_to": request.Body.MsgID}
	for name, value := range fields {
		body[name] = value
	}
	n.Send(request.Src, request.Body.Type+"_ok", body)
}

// Run calls handle for each message, and tick every tickInterval.
func (n *Node) Run(handle func(Message), tick func()) {
	for ticks := time.Tick(tickInterval); ; {
		select {
		case m, open := <-n.inbox:
			if !open {
				return
			}
			handle(m)
		case <-ticks:
			tick()
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Body has the fields of all received messages. Add those of your own messages.
type Body struct {
	Type     string
	MsgID    int      `json:"msg_id"`
	NodeID   string   `json:"node_id"`
	NodeIDs  []string `json:"node_ids"`
	Message  int
	Messages []int
}

// Broadcast is the state of one node.
type Broadcast struct {
	*Node
	messages []int
}

func (b *Broadcast) add(message int) {
	if at, found := slices.BinarySearch(b.messages, message); !found {
		b.messages = slices.Insert(b.messages, at, message)
	}
}

func (b *Broadcast) handle(m Message) {
	switch m.Body.Type {
	case "topology":
		b.Reply(m, nil)
	case "read":
		b.Reply(m, Fields{"messages": b.messages})
	case "broadcast":
		b.add(m.Body.Message)
		for _, peer := range b.Peers {
			b.Send(peer, "gossip", Fields{"messages": []int{m.Body.Message}})
		}
		b.Reply(m, nil)
	case "gossip":
		for _, message := range m.Body.Messages {
			b.add(message)
		}
	default:
		log.Fatalf("no handler for %q", m.Body.Type)
	}
}

func (b *Broadcast) tick() {
	for _, peer := range b.Peers {
		b.Send(peer, "gossip", Fields{"messages": b.messages})
	}
}

func main() {
	b := &Broadcast{Node: NewNode(), messages: []int{}}
	b.Run(b.handle, b.tick)
}
