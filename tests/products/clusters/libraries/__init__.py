"""Records call sequences from Resilience4j and HikariCP."""
