"""Writes and prints recordings."""

import json
from collections.abc import Sequence
from dataclasses import asdict
from datetime import UTC, datetime
from pathlib import Path

from .experiment import Experiment, Run
from .interruption import uninterrupted


def write_recording(experiment: Experiment, runs: Sequence[Run], load: float) -> Path:
    """Writes the recording beside its scenario, with one line per run."""
    header = {
        "product": experiment.product,
        "versions": experiment.versions,
        "settings": experiment.settings,
        "date": datetime.now(UTC).date().isoformat(),
        "load": round(load, 1),
    }
    fields = "".join(f'  "{key}": {json.dumps(value)},\n' for key, value in header.items())
    lines = ",\n".join(f"    {json.dumps(asdict(run))}" for run in runs)
    path = experiment.scenario.path.with_suffix(".json")
    with uninterrupted():
        path.write_text(f'{{\n{fields}  "runs": [\n{lines}\n  ]\n}}\n')
    return path


def describe(run: Run) -> str:
    figures = [
        f"{name}={value / 1e9:.3f}s" if name.endswith("_ns") else f"{name}={value}"
        for name, value in run.metrics.items()
    ]
    details = [f"{name}={value}" for name, value in (*run.errors.items(), *run.notes.items())]
    return "\n".join("  " + " ".join(line) for line in (figures, details) if line)
