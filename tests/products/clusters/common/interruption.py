"""Turns termination signals into an exception, so that clean-up code runs."""

import signal
from collections.abc import Iterator
from contextlib import contextmanager

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Interrupted(BaseException):
    def __init__(self, number: int) -> None:
        super().__init__(signal.Signals(number).name)
        self.number = number


def raise_on_signals() -> None:
    """The first signal raises `Interrupted` in the main thread. Later ones are ignored."""

    def interrupt(number: int, _: object) -> None:
        for each in SIGNALS:
            signal.signal(each, lambda *_: None)
        raise Interrupted(number)

    for number in SIGNALS:
        signal.signal(number, interrupt)


@contextmanager
def uninterrupted() -> Iterator[None]:
    """Defers signals until the block ends."""
    received: list[int] = []
    handlers = [signal.signal(number, lambda number, _: received.append(number)) for number in SIGNALS]
    try:
        yield
    finally:
        for number, handler in zip(SIGNALS, handlers, strict=True):
            signal.signal(number, handler)
        if received:
            signal.raise_signal(received[0])
