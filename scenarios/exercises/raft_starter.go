// Lab: a key-value store replicated with Raft.
//
// Reads, writes and compare-and-sets must be linearizable, and must succeed while a majority is
// connected. This node applies requests only to its own copy. Implement figure 2 of the Raft paper:
//
//  1. Elect a leader.
//  2. Replicate requests in a log, and reply once they are committed. Followers forward requests to the
//     leader, which may reply to the client directly, or return the error unavailable if there is none.
//  3. Keep the term, the vote and the log across crashes with Store and Load.
//
// Log to stderr: stdout carries the messages.
package main

import (
	"encoding/json"
	"log"
	"math/rand"
	"os"
	"time"
)

const (
	tickInterval    = 100 * time.Millisecond
	electionTimeout = 400 * time.Millisecond // The deadline is one to two times this far away.
)

// Maelstrom's error codes.
const (
	unavailable        = 11
	keyDoesNotExist    = 20
	preconditionFailed = 22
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
	Value   int
	From    int
	To      int
}

// Raft is the state of one node.
type Raft struct {
	*Node
	role     string
	term     int
	deadline time.Time
	values   map[int]int
}

// become also reports the role, so that the replay shows it and faults can target the leader.
func (r *Raft) become(role string) {
	r.role = role
	r.Send("rehearsal", "status", Fields{"role": role, "term": r.term})
}

func (r *Raft) resetDeadline() {
	r.deadline = time.Now().Add(electionTimeout + time.Duration(rand.Int63n(int64(electionTimeout))))
}

// apply runs a request on the state machine and returns the fields of its reply.
func (r *Raft) apply(request Body) Fields {
	value, exists := r.values[request.Key]
	switch {
	case request.Type == "write":
		r.values[request.Key] = request.Value
	case !exists:
		return Fields{"type": "error", "code": keyDoesNotExist}
	case request.Type == "read":
		return Fields{"value": value}
	case value != request.From:
		return Fields{"type": "error", "code": preconditionFailed}
	default:
		r.values[request.Key] = request.To
	}
	return nil
}

func (r *Raft) handle(m Message) {
	switch m.Body.Type {
	case "read", "write", "cas":
		// Your task: commit the request before applying it.
		r.Reply(m, r.apply(m.Body))
	default:
		log.Fatalf("no handler for %q", m.Body.Type)
	}
}

func (r *Raft) tick() {
	// Your task: send heartbeats as the leader, or start an election after the deadline.
}

func main() {
	r := &Raft{Node: NewNode(), values: map[int]int{}}
	r.become("follower")
	r.resetDeadline()
	r.Run(r.handle, r.tick)
}
