"""The recorder's command line."""

import argparse
import importlib
import os
import statistics
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from .errors import Failure, Refusal
from .experiment import Experiment, Run
from .interruption import Interrupted, raise_on_signals
from .recording import describe, write_recording
from .sandbox import Sandbox
from .scenario import Scenario

CACHE = Path(__file__).resolve().parents[4] / "target" / "clusters"


def parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description="Runs scenario files on real clusters, and writes NAME.json beside each NAME.toml.",
        epilog="Exit codes: 1 if a tool or cluster failed, 2 if a scenario was refused.",
    )
    parser.add_argument("scenarios", nargs="+", type=Path, metavar="SCENARIO.toml")
    parser.add_argument("--runs", type=int, default=1, metavar="N", help="runs per scenario, each on a new cluster")
    parser.add_argument("--check", action="store_true", help="only check the files and list the clusters")
    parser.add_argument("--install", action="store_true", help="only fetch and compile what the files need")
    parser.add_argument("--cache", type=Path, default=CACHE, metavar="DIR", help="default: target/clusters")
    parser.add_argument("--logs", type=Path, metavar="DIR", help="keep the processes' logs in this folder")
    options = parser.parse_args(arguments)
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    return options


def read_experiment(path: Path, products: Mapping[str, str]) -> Experiment:
    if path.suffix != ".toml":
        raise Refusal("expected a .toml file")
    scenario = Scenario(path)
    module = importlib.import_module(products[scenario.table.choice("protocol", products)])
    experiment: Experiment = module.read(scenario)
    scenario.check_all_applied()
    return experiment


def read_experiments(paths: Sequence[Path], products: Mapping[str, str]) -> list[Experiment]:
    experiments, refusals = [], []
    for path in dict.fromkeys(paths):
        try:
            experiments.append(read_experiment(path, products))
        except Refusal as refusal:
            refusals.append(f"{path}: {refusal}")
    if refusals:
        raise Refusal("\nerror: ".join(refusals))
    return experiments


def group_by_cluster(experiments: Sequence[Experiment]) -> list[list[Experiment]]:
    batches: list[list[Experiment]] = []
    for experiment in experiments:
        shared = (b for b in batches if type(b[0]) is type(experiment) and b[0].can_share_cluster(experiment))
        if batch := next(shared, None):
            batch.append(experiment)
        else:
            batches.append([experiment])
    return batches


def record(batch: Sequence[Experiment], count: int, logs: Path | None) -> None:
    results: list[list[Run]] = []
    loads = []
    for number in range(count):
        with Sandbox(logs) as sandbox:
            results.append(batch[0].run(batch, sandbox, number))
            loads.append(os.getloadavg()[0])
        for experiment, run in zip(batch, results[-1], strict=True):
            print(f"{experiment.scenario.path}, run {number + 1}, load {loads[-1]:.1f}\n{describe(run)}", flush=True)
    for index, experiment in enumerate(batch):
        path = write_recording(experiment, [runs[index] for runs in results], statistics.mean(loads))
        print(f"wrote {path}", flush=True)


def execute(options: argparse.Namespace, products: Mapping[str, str]) -> None:
    experiments = read_experiments(options.scenarios, products)
    batches = group_by_cluster(experiments)
    for batch in batches:
        names = ", ".join(experiment.scenario.path.stem for experiment in batch)
        duration = max(experiment.scenario.duration for experiment in batch)
        print(f"{batch[0].product}, {duration:g} s: {names}", flush=True)
    if options.check:
        return
    if sys.platform != "linux" or os.geteuid() != 0:
        raise Failure("the recorder needs Linux and root, to create network namespaces")
    for experiment in experiments:
        experiment.install(options.cache.resolve())
    if not options.install:
        for batch in batches:
            record(batch, options.runs, options.logs)


def main(arguments: Sequence[str], products: Mapping[str, str]) -> int:
    """Runs the recorder. `products` maps each protocol to the module that reads its scenarios."""
    options = parse(arguments)
    raise_on_signals()
    try:
        execute(options, products)
    except (Refusal, Failure, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2 if isinstance(error, Refusal) else 1
    except Interrupted as interruption:
        print(f"interrupted by {interruption}", file=sys.stderr)
        return 128 + interruption.number
    return 0
