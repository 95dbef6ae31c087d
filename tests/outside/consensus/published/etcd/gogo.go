//go:build ignore

// The types of releases up to 3.6, which use gogo/protobuf.
package main

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

func newStorage(servers int) *raft.MemoryStorage {
	store, start := raft.NewMemoryStorage(), pb.SnapshotMetadata{Index: 1, Term: 1}
	for id := range servers {
		start.ConfState.Voters = append(start.ConfState.Voters, uint64(id+1))
	}
	check(store.ApplySnapshot(pb.Snapshot{Metadata: start}))
	check(store.SetHardState(pb.HardState{Term: 1, Commit: 1}))
	return store
}

func encode(ready raft.Ready) (written record) {
	if !raft.IsEmptyHardState(ready.HardState) {
		written.State = must(ready.HardState.Marshal())
	}
	for _, entry := range ready.Entries {
		written.Entries = append(written.Entries, must(entry.Marshal()))
	}
	return written
}

func save(store *raft.MemoryStorage, written record) {
	entries := make([]pb.Entry, len(written.Entries))
	for i, data := range written.Entries {
		check(entries[i].Unmarshal(data))
	}
	check(store.Append(entries))
	if written.State != nil {
		var state pb.HardState
		check(state.Unmarshal(written.State))
		check(store.SetHardState(state))
	}
}

func step(node *raft.RawNode, data []byte) error {
	var message pb.Message
	check(message.Unmarshal(data))
	return node.Step(message)
}

func termOf(status raft.BasicStatus) uint64 { return status.Term }

func eachMessage(ready raft.Ready, send func(to, term uint64, kind string, context, data []byte)) {
	for _, m := range ready.Messages {
		send(m.To, m.Term, m.Type.String(), m.Context, must(m.Marshal()))
	}
}

func eachCommitted(ready raft.Ready, apply func(index, term uint64, data []byte)) {
	for _, entry := range ready.CommittedEntries {
		apply(entry.Index, entry.Term, entry.Data)
	}
}
