// Lab: replicated registers, one per key.
//
// Reads and writes must be linearizable, and must succeed on any node that can reach a majority. This
// node replies before it replicates, and reads only its own copy. Implement the ABD algorithm:
//
// 1. Ask a majority for their versions of the key, and take the newest.
// 2. Store that version (for a read) or a newer one (for a write) on a majority, then reply.
// 3. Retransmit in tick, and survive crashes with Store and Load.
//
// Log to stderr: stdout carries the messages.
package main

import (
	"encoding/json"
	"log"
	"os"
	"time"
)

const (
	tickInterval = 100 * time.Millisecond
	notSupported = 10
)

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

// Store appends a record to the disk. Later messages are sent only once it is durable.
func (n *Node) Store(record any) {
	n.Send("rehearsal", "append", Fields{"value": record})
}

// Load decodes the stored records, oldest first, into a pointer to a slice. Call it at startup.
func (n *Node) Load(records any) {
	n.Send("rehearsal", "load", nil)
	check(json.Unmarshal((<-n.inbox).Body.Values, records))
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
	Type    string
	MsgID   int      `json:"msg_id"`
	NodeID  string   `json:"node_id"`
	NodeIDs []string `json:"node_ids"`
	Values  json.RawMessage
	Key     int
	Value   *int // Nil if the key was never written.
}

// Register is the state of one node.
type Register struct {
	*Node
	values map[int]*int
}

func (r *Register) handle(m Message) {
	switch m.Body.Type {
	case "read":
		r.Reply(m, Fields{"value": r.values[m.Body.Key]})
	case "write":
		for _, node := range r.Nodes {
			r.Send(node, "update", Fields{"key": m.Body.Key, "value": m.Body.Value})
		}
		r.Reply(m, nil)
	case "update":
		r.values[m.Body.Key] = m.Body.Value
	case "cas":
		r.Reply(m, Fields{"type": "error", "code": notSupported, "text": "compare-and-set needs consensus"})
	default:
		log.Fatalf("no handler for %q", m.Body.Type)
	}
}

func (r *Register) tick() {
	// Your task: repeat the requests that a majority has not yet answered.
}

func main() {
	r := &Register{Node: NewNode(), values: map[int]*int{}}
	r.Run(r.handle, r.tick)
}
