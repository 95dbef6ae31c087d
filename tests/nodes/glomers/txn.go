package main

import (
	"sync"
	"time"
)

// A commit holds the last write to each key of a transaction. Its Lamport clock and its node order
// all commits, so every node applies concurrent ones in the same order.
type commit struct {
	Clock  int
	Node   string
	Writes map[int]any
}

// transactions runs each transaction on the local copy, and replicates its writes afterwards.
func transactions() {
	var mu sync.Mutex
	clock, latest := 0, map[int]commit{}
	out := newOutbox[commit](10 * time.Millisecond)
	// The caller holds mu.
	apply := func(c commit) {
		clock = max(clock, c.Clock)
		for key := range c.Writes {
			if old := latest[key]; c.Clock > old.Clock || (c.Clock == old.Clock && c.Node > old.Node) {
				latest[key] = c
			}
		}
	}
	handle("txn", func(_ string, request struct{ Txn [][3]any }) (body, error) {
		if leader := node.NodeIDs()[0]; bug == "one-leader" && leader != node.ID() {
			return forward(leader, body{"type": "txn", "txn": request.Txn})
		}
		mu.Lock()
		defer mu.Unlock()
		c := commit{clock + 1, node.ID(), map[int]any{}}
		for index, op := range request.Txn {
			key := int(op[1].(float64))
			own, isWritten := c.Writes[key]
			switch {
			case op[0] == "w" && isWritten && bug == "first-write":
			case op[0] == "w":
				c.Writes[key] = op[2]
			case isWritten:
				request.Txn[index][2] = own
			case bug == "zero-for-null" && latest[key].Clock == 0:
				request.Txn[index][2] = 0
			default:
				request.Txn[index][2] = latest[key].Writes[key]
			}
		}
		apply(c)
		for _, peer := range peers() {
			out.add(peer, c)
		}
		return body{"txn": request.Txn}, nil
	})
	handle("gossip", func(_ string, request struct{ Items []commit }) (body, error) {
		mu.Lock()
		defer mu.Unlock()
		for _, c := range request.Items {
			apply(c)
		}
		return body{}, nil
	})
}
