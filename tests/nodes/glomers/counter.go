package main

import (
	"context"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

// add increases an integer in a store with compare-and-set, and returns its previous value.
func add(store *maelstrom.KV, key string, delta int) (int, error) {
	ctx := context.Background()
	for {
		old, err := store.ReadInt(ctx, key)
		if err != nil && maelstrom.ErrorCode(err) != maelstrom.KeyDoesNotExist {
			return 0, err
		}
		if bug == "no-cas" {
			return old, store.Write(ctx, key, old+delta)
		}
		err = store.CompareAndSwap(ctx, key, old, old+delta, true)
		if maelstrom.ErrorCode(err) != maelstrom.PreconditionFailed {
			return old, err
		}
	}
}

// counter keeps the total in seq-kv. A read adds zero, because a plain read may be stale.
func counter() {
	store := maelstrom.NewSeqKV(node)
	handle("add", func(_ string, request struct{ Delta int }) (body, error) {
		_, err := add(store, "total", request.Delta)
		return body{}, err
	})
	handle("read", func(string, body) (body, error) {
		total, err := add(store, "total", 0)
		return body{"value": total}, err
	})
}
