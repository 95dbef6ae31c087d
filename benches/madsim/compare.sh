#!/usr/bin/env bash
# Prints the messages per CPU-second of madsim and of rehearsal on the same echo workload, three times each.
set -euo pipefail
cd "$(dirname "$0")"
rehearsal=${REHEARSAL:-../../target/release/rehearsal}
cargo build --release --locked --quiet
out=$(mktemp -d)
trap 'rm -r "$out"' EXIT

madsim() { target/release/madsim-comparison; }
rehearsal() { "$rehearsal" run echo.toml --no-trace --json --out "$out" | grep -o '"sent":[0-9]*' | cut -d: -f2; }

TIMEFORMAT='%U %S'
for simulator in madsim rehearsal madsim rehearsal madsim rehearsal; do
  { time "$simulator"; } 2>&1 | xargs | awk -v name="$simulator" '{ printf "%-10s %d messages, %.0f per CPU-second\n", name, $1, $1 / ($2 + $3) }'
done
