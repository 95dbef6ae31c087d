package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// store performs the workload's operations. It never retries, although etcd's client may.
type store struct {
	client *clientv3.Client
	value  string
	// The revision at which this client last saw each key, which a `cas` expects.
	revisions sync.Map
}

func newStore(client *clientv3.Client) *store {
	return &store{client: client, value: strings.Repeat("x", *size)}
}

// connect waits until the cluster serves a read.
func (s *store) connect() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	must(s.client.Get(ctx, "ready"))
}

// perform returns "read" or "applied", and the key's revision. A `cas` that does not match reads the key.
func (s *store) perform(kind, key string) (string, error) {
	ctx, cancel := callContext()
	defer cancel()
	response, err := s.client.Do(ctx, s.operation(kind, key))
	if err != nil {
		return "", err
	}
	var outcome string
	var revision int64
	switch txn := response.Txn(); {
	case kind == "get":
		outcome, revision = "read", modRevision(response.Get())
	case kind == "put":
		outcome, revision = "applied", response.Put().Header.Revision
	case txn.Succeeded:
		outcome, revision = "applied", txn.Header.Revision
	default:
		outcome, revision = "read", modRevision((*clientv3.GetResponse)(txn.Responses[0].GetResponseRange()))
	}
	s.revisions.Store(key, revision)
	return fmt.Sprint(outcome, " ", revision), nil
}

func (s *store) operation(kind, key string) clientv3.Op {
	get, put := clientv3.OpGet(key), clientv3.OpPut(key, s.value)
	switch {
	case kind == "get" && *serializable:
		return clientv3.OpGet(key, clientv3.WithSerializable())
	case kind == "get":
		return get
	case kind == "put":
		return put
	default:
		expected, _ := s.revisions.LoadOrStore(key, int64(0))
		unchanged := []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(key), "=", expected)}
		return clientv3.OpTxn(unchanged, []clientv3.Op{put}, []clientv3.Op{get})
	}
}

func modRevision(response *clientv3.GetResponse) int64 {
	if len(response.Kvs) == 0 {
		return 0
	}
	return response.Kvs[0].ModRevision
}
