#!/bin/bash
# Tests sweep.sbatch on a temporary one-node Slurm cluster: requeues a running task, merges the shards
# and compares the result with an unsharded sweep.
# The cluster has its own network namespace, so the test runs as root, outside CI:
#
#   apt-get install --no-install-recommends slurmctld slurmd slurm-client munge iproute2
#   examples/slurm/test.sh target/release/rehearsal
set -euo pipefail

REHEARSAL=$(realpath "${1:?usage: test.sh EXECUTABLE [SEEDS]}")
seeds=${2:-900}
script=$(dirname "$(realpath "$0")")/sweep.sbatch
export REHEARSAL seeds script

fail() {
    echo "FAIL: $1; the logs are in $PWD" >&2
    exit 1
}

wait_for() {
    local deadline=$((SECONDS + 300))
    until "$@"; do
        ((SECONDS < deadline)) || fail "timed out waiting for $*"
        sleep 0.2
    done
}

saved_seeds() { cat shards/*/*-shard-1-of-3/journal.jsonl 2>/dev/null | grep -c '"seed"' || true; }
has_saved_seeds() { (($(saved_seeds) > 0)); }
node_is_idle() { [[ $(sinfo -h -o %t 2>/dev/null) == idle ]]; }
is_pending() { [[ $(squeue -h -j "$1" -o %T) == PENDING ]]; }
queue_is_empty() { [[ -z $(squeue -h) ]]; }
without_host() { sed 's/,"host":{[^}]*}//'; }

start_cluster() {
    ip link set lo up
    # getaddrinfo() fails in the daemons if 127.0.0.1 is the only address.
    ip addr add 127.0.0.2/8 dev lo
    hostname localhost
    mkdir state spool
    mungekey -c -k "$PWD/munge.key"
    export SLURM_CONF=$PWD/slurm.conf
    cat >"$SLURM_CONF" <<CONF
ClusterName=test
SlurmctldHost=localhost(127.0.0.1)
SlurmUser=root
AuthInfo=socket=$PWD/munge.sock
StateSaveLocation=$PWD/state
SlurmdSpoolDir=$PWD/spool
SlurmctldPidFile=$PWD/slurmctld.pid
SlurmdPidFile=$PWD/slurmd.pid
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
SlurmdParameters=config_overrides
NodeName=localhost NodeAddr=127.0.0.1 CPUs=2
PartitionName=main Nodes=localhost Default=YES State=UP
CONF
    trap 'scancel --quiet --partition=main || true; kill $(jobs -p); wait' EXIT
    munged -F --key-file="$PWD/munge.key" --socket="$PWD/munge.sock" \
        --pid-file="$PWD/munge.pid" --seed-file="$PWD/munge.seed" 2>munge.log &
    wait_for test -S munge.sock
    slurmctld -D >slurmctld.log 2>&1 &
    slurmd -D >slurmd.log 2>&1 &
    wait_for node_is_idle
}

run_test() {
    local sweep=(raft/swarm --seeds "0..$seeds") job saved
    job=$(sbatch --parsable --array=1-3 --output=task-%a.log "$script" "${sweep[@]}" --out shards)
    wait_for has_saved_seeds
    scontrol requeue "${job}_1"
    wait_for is_pending "${job}_1"
    saved=$(saved_seeds)
    ((saved < seeds / 3)) || fail "task 1 finished before it was requeued; use more seeds"

    local status=0
    "$REHEARSAL" merge shards || status=$?
    ((status == 3)) || fail "merging incomplete shards exited with $status"

    # Slurm would hold the task for two minutes.
    scontrol update JobId="${job}_1" StartTime=now
    wait_for queue_is_empty
    [[ $(squeue -h -t all -o %T | sort -u) == COMPLETED ]] || fail "a task did not complete"
    grep '^resuming: [1-9]' task-1.log || fail "task 1 did not resume from its journal"

    "$REHEARSAL" merge shards --out merged --json | without_host >merged.json || fail "the merge failed"
    "$REHEARSAL" sweep "${sweep[@]}" --out whole --json | without_host >whole.json || fail "the sweep failed"
    cmp merged.json whole.json || fail "the results differ"
    cmp merged/*/sweep-*/report.html whole/*/sweep-*/report.html || fail "the reports differ"
    echo "PASS: $(sinfo --version), task 1 requeued after $saved seeds, merged result identical"
}

folder=$(mktemp -d)
# munged requires that everyone can reach its socket.
chmod 755 "$folder"
cd "$folder"
# The daemons listen on every address, so they get their own network and host name.
unshare --net --uts bash -euo pipefail -c "$(declare -f); start_cluster; run_test"
rm -r "$folder"
