#!/bin/bash
# Runs one shard of a sweep in each task of a job array. The arguments go to `rehearsal sweep`:
#
#   sbatch --array=1-8 sweep.sbatch raft/swarm --seeds 0..100000 --out shards
#   rehearsal merge shards
#
# REHEARSAL  the executable (default: rehearsal)
# SHARDS     the number of shards (default: the array's size); set it to repeat only some tasks
#
#SBATCH --job-name=rehearsal-sweep
#SBATCH --requeue
#SBATCH --open-mode=append
set -u

task=${SLURM_ARRAY_TASK_ID:?submit this script with sbatch --array=1-N}
if [[ -z ${SHARDS:-} ]] && ((SLURM_ARRAY_TASK_MIN != 1 || SLURM_ARRAY_TASK_MAX != SLURM_ARRAY_TASK_COUNT)); then
    echo "error: use --array=1-N, or set SHARDS=N to repeat some of N shards" >&2
    exit 2
fi

# With --resume, a requeued task continues from its journal.
"${REHEARSAL:-rehearsal}" sweep --shard "$task/${SHARDS:-$SLURM_ARRAY_TASK_COUNT}" \
    --jobs "${SLURM_CPUS_PER_TASK:-1}" --resume "$@"
status=$?

# A shard with failed or inconclusive seeds is complete. `merge` gives the verdict.
exit $((status == 1 || status == 3 ? 0 : status))
