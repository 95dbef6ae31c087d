//go:build ignore

// A lin-kv node on etcd's Raft library. Reads use ReadIndex, and are retried with the same context.
// run.py copies this file, with the shim for one release, into a module.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
)

const (
	tickInterval = 50 * time.Millisecond
	// In ticks.
	readRetry, readTimeout = 4, 40
)

type object = map[string]any

// A request is a client's operation. Writes are replicated in this form.
type request struct {
	Client               string
	ID                   int
	Type                 string
	Key, Value, From, To int
}

func (r request) name() string { return fmt.Sprint(r.Client, "/", r.ID) }

type envelope struct {
	Src, Dest string
	Body      struct {
		Type                 string
		ID                   int      `json:"msg_id"`
		Nodes                []string `json:"node_ids"`
		Key, Value, From, To int
		Raft                 []byte
		Values               []record
	}
}

// A record holds the encoded hard state and entries of one Ready.
type record struct {
	State   []byte
	Entries [][]byte
}

type read struct {
	request
	index, age uint64
}

type server struct {
	me      string
	nodes   []string
	out     *bufio.Writer
	store   *raft.MemoryStorage
	node    *raft.RawNode
	values  map[int]int
	done    map[string]bool
	waiting map[string]bool
	reads   []*read
	applied uint64
	role    string
	term    uint64
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func (s *server) send(to string, body any) {
	fmt.Fprintf(s.out, "{\"src\":%q,\"dest\":%q,\"body\":%s}\n", s.me, to, must(json.Marshal(body)))
}

func (s *server) execute(r request) object {
	old, known := s.values[r.Key]
	result := object{"type": r.Type + "_ok", "in_reply_to": r.ID}
	switch {
	case r.Type == "write":
		s.values[r.Key] = r.Value
	case !known:
		result["type"], result["code"] = "error", 20
	case r.Type == "read":
		result["value"] = old
	case old != r.From:
		result["type"], result["code"] = "error", 22
	default:
		s.values[r.Key] = r.To
	}
	return result
}

func (s *server) tick() {
	s.node.Tick()
	s.reads = slices.DeleteFunc(s.reads, func(r *read) bool { return r.age > readTimeout })
	for _, r := range s.reads {
		if r.age++; r.index == 0 && r.age%readRetry == 0 {
			s.node.ReadIndex([]byte(r.name()))
		}
	}
}

// receive ignores errors, which mean that the library dropped a message or a proposal.
func (s *server) receive(m envelope) {
	b := m.Body
	r := request{m.Src, b.ID, b.Type, b.Key, b.Value, b.From, b.To}
	switch {
	case b.Raft != nil:
		_ = step(s.node, b.Raft)
	case b.Type == "read":
		s.reads = append(s.reads, &read{request: r})
		s.node.ReadIndex([]byte(r.name()))
	default:
		s.waiting[r.name()] = true
		_ = s.node.Propose(must(json.Marshal(r)))
	}
}

func (s *server) apply(index, term uint64, data []byte) {
	s.applied = index
	var r request
	if json.Unmarshal(data, &r) != nil {
		return
	}
	s.send("rehearsal", object{"type": "applied", "index": index, "term": term, "command": r.name()})
	if !s.done[r.name()] {
		s.done[r.name()] = true
		if result := s.execute(r); s.waiting[r.name()] {
			s.send(r.Client, result)
		}
	}
}

func (s *server) handle(ready raft.Ready) {
	written := encode(ready)
	if save(s.store, written); ready.MustSync {
		s.send("rehearsal", object{"type": "append", "value": written})
	}
	status := s.node.BasicStatus()
	role := []string{"follower", "candidate", "leader", "candidate"}[status.RaftState]
	if term := termOf(status); role != s.role || term != s.term {
		s.role, s.term = role, term
		s.send("rehearsal", object{"type": "status", "role": role, "term": term})
	}
	eachMessage(ready, func(to, term uint64, kind string, context, data []byte) {
		s.send(s.nodes[to-1], struct {
			Type    string `json:"type"`
			Term    uint64 `json:"term"`
			Context string `json:"ctx,omitempty"`
			Raft    []byte `json:"raft"`
		}{kind, term, string(context), data})
	})
	eachCommitted(ready, s.apply)
	for _, state := range ready.ReadStates {
		for _, r := range s.reads {
			if r.index == 0 && r.name() == string(state.RequestCtx) {
				r.index = state.Index
			}
		}
	}
	s.reads = slices.DeleteFunc(s.reads, func(r *read) bool {
		isReady := r.index != 0 && r.index <= s.applied
		if isReady {
			s.send(r.Client, s.execute(r.request))
		}
		return isReady
	})
	s.node.Advance(ready)
}

func main() {
	input := make(chan envelope)
	go func() {
		for in := json.NewDecoder(os.Stdin); ; {
			var m envelope
			if in.Decode(&m) != nil {
				os.Exit(0)
			}
			input <- m
		}
	}()
	first := <-input
	s := server{me: first.Dest, nodes: first.Body.Nodes, out: bufio.NewWriter(os.Stdout), applied: 1}
	s.values, s.done, s.waiting = map[int]int{}, map[string]bool{}, map[string]bool{}
	s.send("rehearsal", object{"type": "load"})
	check(s.out.Flush())
	s.store = newStorage(len(s.nodes))
	for _, written := range (<-input).Body.Values {
		save(s.store, written)
	}
	s.send(first.Src, object{"type": "init_ok", "in_reply_to": first.Body.ID})
	s.node = must(raft.NewRawNode(&raft.Config{
		ID:              uint64(slices.Index(s.nodes, s.me) + 1),
		ElectionTick:    5,
		HeartbeatTick:   1,
		Storage:         s.store,
		MaxSizePerMsg:   1 << 16,
		MaxInflightMsgs: 16,
		Logger:          &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	}))
	for ticks := time.Tick(tickInterval); ; {
		check(s.out.Flush())
		select {
		case <-ticks:
			s.tick()
		case m := <-input:
			s.receive(m)
		}
		for s.node.HasReady() {
			s.handle(s.node.Ready())
		}
	}
}
