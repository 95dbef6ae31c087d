package main

import (
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

const (
	retryAfter = time.Second
	// The library reads lines of at most 64 KiB.
	maxBatch = 200
)

// An outbox sends items to peers in "gossip" requests, and repeats each until it is acknowledged.
type outbox[T any] struct {
	delay  time.Duration // how long a batch collects items
	mu     sync.Mutex
	queued map[string][]T
}

func newOutbox[T any](delay time.Duration) *outbox[T] {
	return &outbox[T]{delay: delay, queued: map[string][]T{}}
}

func (o *outbox[T]) add(peer string, items ...T) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.queued[peer] == nil {
		time.AfterFunc(o.delay, func() { o.flush(peer) })
	}
	o.queued[peer] = append(o.queued[peer], items...)
}

func (o *outbox[T]) flush(peer string) {
	o.mu.Lock()
	items := o.queued[peer]
	delete(o.queued, peer)
	o.mu.Unlock()
	for len(items) > 0 {
		batch := items[:min(len(items), maxBatch)]
		items = items[len(batch):]
		retry := time.AfterFunc(retryAfter, func() {
			if bug != "no-retry" {
				o.add(peer, batch...)
			}
		})
		// If sending fails, the timer retries.
		_ = node.RPC(peer, body{"type": "gossip", "items": batch}, func(maelstrom.Message) error {
			retry.Stop()
			return nil
		})
	}
}
