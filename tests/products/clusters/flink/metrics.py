"""Computes the simulator's metrics from a job's journals. Times are in milliseconds since the start of the run."""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from .plan import Job

NANOS_PER_MS = 1_000_000
# Each latency percentile, and the `n` for which one record in `n` is slower.
PERCENTILES = {"latency_p50_ns": 2, "latency_p99_ns": 100}

# A journal's row. The first field is the time.
Row = tuple[int, ...]


def until(rows: Iterable[Row], end: int) -> list[Row]:
    return [row for row in rows if row[0] <= end]


def latency_percentiles(latencies: Iterable[int]) -> dict[str, int]:
    ordered = sorted(latencies)
    return {
        name: max(0, ordered[math.ceil(len(ordered) * (1 - 1 / one_in)) - 1]) * NANOS_PER_MS
        for name, one_in in PERCENTILES.items()
        if ordered
    }


def dataflow_metrics(
    job: Job, reads: Sequence[Row], results: Sequence[Row], end: int, has_finished: bool
) -> dict[str, int]:
    """Both journals have rows of the time, a record's ID, its key and its sum."""

    def age(time: int, record: int) -> int:
        return max(0, time - round(job.input.written(record) * 1000))

    lags = [age(time, record) for time, record, *_ in reads]
    if not has_finished and len(reads) < job.input.records:
        # A source that does not run reports no lag. Like the simulator, use the bound that its reads imply.
        lags.append(age(end, len(reads)))
    metrics = {"records_read": len(reads), "results": len(results), "lag_ms_max": max(lags, default=0)}
    metrics |= latency_percentiles(age(time, record) for time, record, *_ in results)
    return metrics | (compare_results(job, reads, results) if has_finished else {})


def compare_results(job: Job, reads: Sequence[Row], results: Sequence[Row]) -> dict[str, int]:
    """Compares each key's results with those of a run without faults."""
    sums = sum(operator.is_keyed for operator in job.operators)
    if sums != 1:
        return {}
    divisor = math.lcm(*(operator.filter for operator in job.operators))
    expected = Counter({record: key for _, record, key, _ in reads if key % divisor == 0}.values())
    found = Counter(key for _, _, key, _ in results)
    totals: Counter[int] = Counter()
    for _, _, key, total in results:
        totals[key] = max(totals[key], total)
    return {
        "results_repeated": (found - expected).total(),
        "results_missing": (expected - found).total(),
        "overcounted": (totals - expected).total(),
        "undercounted": (expected - totals).total(),
    }


@dataclass
class Record:
    """A pipeline's input record. It has the same key and partition number in the input and the output."""

    key: int
    partition: int
    sent: int
    # Its offset in the input, once it is acknowledged.
    offset: int | None = None
    has_failed: bool = False
    # The first delivery, which may be after the end of the run.
    delivered: int | None = None


def read_records(sent: Sequence[Row], acks: Sequence[Row], results: Sequence[Row]) -> dict[int, Record]:
    records = {record: Record(key, partition, time) for time, record, key, partition in sent}
    for _, record, offset in acks:
        if record in records:
            records[record].offset, records[record].has_failed = (offset, False) if offset >= 0 else (None, True)
    for time, record in reversed(results):
        if record in records:
            records[record].delivered = time
    return records


def count_lost(records: Sequence[Record], report: str) -> int | None:
    """Counts acknowledged records that can no longer arrive. Returns `None` if that is undecided for some.

    A record is lost if a later one with its key has arrived, or if the job has committed its offset and the
    consumer has read all output. `report` is that of `Endpoints.finish`.
    """
    overtaken: defaultdict[int, int] = defaultdict(int)
    for record in records:
        if record.delivered is not None and record.offset is not None:
            overtaken[record.key] = max(overtaken[record.key], record.offset)
    missing = [(record, record.offset) for record in records if record.delivered is None and record.offset is not None]
    last = [(record, offset) for record, offset in missing if offset >= overtaken[record.key]]
    if not last:
        return len(missing)
    if not report:
        return None
    is_drained, *committed = report.split()
    released = sum(offset < int(committed[record.partition]) for record, offset in last)
    return None if released and is_drained != "true" else len(missing) - len(last) + released


def longest_stall(records: Sequence[Record], end: int) -> int:
    """The longest time in which some record waited and none arrived. The records are in the order of sending."""
    arrivals = [end if record.delivered is None else min(record.delivered, end) for record in records]
    changes = sorted([(record.sent, False) for record in records] + [(time, True) for time in arrivals])
    longest = since = waiting = 0
    for time, is_arrival in changes:
        if is_arrival:
            longest = max(longest, time - since)
        if is_arrival or not waiting:
            since = time
        waiting += -1 if is_arrival else 1
    return longest


def pipeline_metrics(
    sent: Sequence[Row], acks: Sequence[Row], results: Sequence[Row], end: int, report: str
) -> dict[str, int]:
    """`acks` and `results` may continue after the end, which shows that a record was in flight and not lost."""
    by_id = read_records(sent, acks, results)
    records, consumed = list(by_id.values()), until(results, end)
    deliveries = Counter(record for _, record in consumed)
    duplicated = sum(count > 1 for count in deliveries.values())
    metrics = {"sent": len(records), "delivered": len(deliveries) - duplicated, "duplicated": duplicated}
    lost = count_lost(records, report)
    if lost is not None:
        metrics["lost"] = lost
    if lost != 0 or any(record.has_failed for record in records):
        # Stalls and latency depend on the time of each loss, which only the simulator knows.
        return metrics
    partitions = [[record for record in records if record.partition == n] for n in {r.partition for r in records}]
    metrics["output_stall_ns"] = max(longest_stall(scope, end) for scope in (records, *partitions)) * NANOS_PER_MS
    percentiles = latency_percentiles(time - by_id[record].sent for time, record in consumed)
    waits = sorted((end - record.sent for key, record in by_id.items() if key not in deliveries), reverse=True)
    for name, value in percentiles.items():
        slower = len(records) // PERCENTILES[name]
        metrics[name] = max(value, waits[slower] * NANOS_PER_MS if slower < len(waits) else 0)
    return metrics
