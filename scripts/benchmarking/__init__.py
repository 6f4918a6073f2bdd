"""The parts of scripts/benchmark. None of them shares code with the programs that they judge."""


class Failure(Exception):
    """What failed, and what to do next."""
