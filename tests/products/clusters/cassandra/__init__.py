"""Records Cassandra with its Java driver."""
