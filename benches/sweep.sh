#!/usr/bin/env bash
# The headline benchmark: counts the instructions of a whole swarm sweep. Needs Valgrind.
set -euo pipefail
cd "$(dirname "$0")/.."
cargo build --release --locked --quiet
out=$(mktemp -d)
trap 'rm -r "$out"' EXIT
valgrind --quiet --tool=callgrind --callgrind-out-file="$out/profile" "${CARGO_TARGET_DIR:-target}/release/rehearsal" \
  sweep raft/swarm --seeds 0..40 --jobs 1 --out "$out/results" | sed -n 1,2p
callgrind_annotate --auto=no --threshold=40 "$out/profile" | grep '%'
