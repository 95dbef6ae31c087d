//go:build ignore

// The types of releases from 3.7 on, which use google.golang.org/protobuf.
package main

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

func newStorage(servers int) *raft.MemoryStorage {
	one := proto.Uint64(1)
	store, start := raft.NewMemoryStorage(), &pb.SnapshotMetadata{Index: one, Term: one, ConfState: &pb.ConfState{}}
	for id := range servers {
		start.ConfState.Voters = append(start.ConfState.Voters, uint64(id+1))
	}
	check(store.ApplySnapshot(&pb.Snapshot{Metadata: start}))
	check(store.SetHardState(&pb.HardState{Term: one, Commit: one}))
	return store
}

func encode(ready raft.Ready) (written record) {
	if !raft.IsEmptyHardState(ready.HardState) {
		written.State = must(proto.Marshal(ready.HardState))
	}
	for _, entry := range ready.Entries {
		written.Entries = append(written.Entries, must(proto.Marshal(entry)))
	}
	return written
}

func save(store *raft.MemoryStorage, written record) {
	entries := make([]*pb.Entry, len(written.Entries))
	for i, data := range written.Entries {
		entries[i] = &pb.Entry{}
		check(proto.Unmarshal(data, entries[i]))
	}
	check(store.Append(entries))
	if written.State != nil {
		state := &pb.HardState{}
		check(proto.Unmarshal(written.State, state))
		check(store.SetHardState(state))
	}
}

func step(node *raft.RawNode, data []byte) error {
	message := &pb.Message{}
	check(proto.Unmarshal(data, message))
	return node.Step(message)
}

func termOf(status raft.BasicStatus) uint64 { return status.GetTerm() }

func eachMessage(ready raft.Ready, send func(to, term uint64, kind string, context, data []byte)) {
	for _, m := range ready.Messages {
		send(m.GetTo(), m.GetTerm(), m.GetType().String(), m.Context, must(proto.Marshal(m)))
	}
}

func eachCommitted(ready raft.Ready, apply func(index, term uint64, data []byte)) {
	for _, entry := range ready.CommittedEntries {
		apply(entry.GetIndex(), entry.GetTerm(), entry.Data)
	}
}
