"""The errors that are reported without a traceback."""


class Refusal(Exception):
    """A scenario is invalid, or the recorder cannot apply all of it."""


class Failure(Exception):
    """A tool or a cluster did not work, so nothing can be recorded."""
