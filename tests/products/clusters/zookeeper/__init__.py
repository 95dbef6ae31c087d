"""Records ZooKeeper ensembles and their Java clients."""
