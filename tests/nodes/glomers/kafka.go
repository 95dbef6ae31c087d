package main

import (
	"context"
	"encoding/json"
	"strconv"
	"sync"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

type record struct {
	Key    string
	Msg    int
	Offset int
}

// kafka keeps a copy of every log on each node. Offsets come from lin-kv or, with hasOwners, from
// the node that owns the key.
func kafka(hasOwners bool) {
	var mu sync.Mutex
	logs := map[string]map[int]int{}
	out := newOutbox[record](0)
	// The caller holds mu.
	keep := func(r record) {
		if logs[r.Key] == nil {
			logs[r.Key] = map[int]int{}
		}
		logs[r.Key][r.Offset] = r.Msg
	}
	handle("send", func(_ string, r record) (reply body, err error) {
		number, _ := strconv.Atoi(r.Key)
		owner := node.NodeIDs()[number%len(node.NodeIDs())]
		if !hasOwners {
			if r.Offset, err = add(maelstrom.NewLinKV(node), r.Key, 1); err != nil {
				return nil, err
			}
		} else if owner != node.ID() && bug != "no-owner" {
			return forward(owner, body{"type": "send", "key": r.Key, "msg": r.Msg})
		}
		mu.Lock()
		defer mu.Unlock()
		if hasOwners {
			r.Offset = len(logs[r.Key])
		}
		keep(r)
		for _, peer := range peers() {
			out.add(peer, r)
		}
		return body{"offset": r.Offset}, nil
	})
	handle("gossip", func(_ string, request struct{ Items []record }) (body, error) {
		mu.Lock()
		defer mu.Unlock()
		for _, r := range request.Items {
			keep(r)
		}
		return body{}, nil
	})
	handle("poll", func(_ string, request struct{ Offsets map[string]int }) (body, error) {
		mu.Lock()
		defer mu.Unlock()
		batches := map[string][][2]int{}
		for key, offset := range request.Offsets {
			if bug == "skips-first" {
				offset++
			}
			// Stop at a gap: its record is still on the way.
			for msg, ok := logs[key][offset]; ok; msg, ok = logs[key][offset] {
				batches[key] = append(batches[key], [2]int{offset, msg})
				offset++
			}
		}
		return body{"msgs": batches}, nil
	})
	committedOffsets()
}

// committedOffsets keeps them per node, so a consumer that moves may read records again.
func committedOffsets() {
	var committed sync.Map
	handle("commit_offsets", func(_ string, request struct{ Offsets map[string]int }) (body, error) {
		for key, offset := range request.Offsets {
			committed.Store(key, offset)
		}
		return body{}, nil
	})
	handle("list_committed_offsets", func(_ string, request struct{ Keys []string }) (body, error) {
		offsets := body{}
		for _, key := range request.Keys {
			if offset, ok := committed.Load(key); ok {
				offsets[key] = offset
			}
		}
		return body{"offsets": offsets}, nil
	})
}

func forward(to string, request body) (reply body, err error) {
	message, err := node.SyncRPC(context.Background(), to, request)
	if err == nil {
		err = json.Unmarshal(message.Body, &reply)
	}
	return reply, err
}
