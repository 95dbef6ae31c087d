"""Records `raft` scenarios on etcd."""
