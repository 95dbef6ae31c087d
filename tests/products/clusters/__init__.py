"""Runs scenario files on real clusters. See tests/products/README.md."""
