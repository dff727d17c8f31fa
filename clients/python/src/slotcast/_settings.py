"""The options of `add` and `work`, as arguments of commands."""

import math
from datetime import datetime
from typing import NamedTuple, TypedDict, Unpack

from ._arguments import Duration, Word, milliseconds, name_of, whole

GROUP = "workers"


class Every(NamedTuple):
    """A schedule. `rule` is an interval, or five cron fields with an optional time zone."""

    name: str
    rule: Duration | str


class Rate(NamedTuple):
    """All workers together begin at most `jobs` jobs in the time `per`."""

    jobs: int
    per: Duration


class QueueSettings(TypedDict, total=False):
    """Each worker sets them as it starts, so give all workers of a queue the same ones."""

    lease: Duration
    """How long a dead worker's jobs wait for another. 30 s by default."""
    max_deliveries: int
    """5 by default. 0 retries without end."""
    backoff: tuple[Duration, Duration]
    """The wait after the first failure, which doubles up to the second figure. 1 s and 60 s by default."""
    rate: tuple[int, Duration] | None
    """A `Rate`. None by default."""
    keep_finished: int | float
    """Finished jobs are deleted while the stream is longer than this. 0 by default. `math.inf` keeps all."""


def setup_commands(key: bytes, **settings: Unpack[QueueSettings]) -> list[list[Word]]:
    for name in settings.keys() - QueueSettings.__optional_keys__:
        raise TypeError(f"work() got an unexpected keyword argument {name!r}")
    lease = milliseconds(settings.get("lease", 30), "lease", 0.001)
    deliveries = whole(settings.get("max_deliveries", 5), "max_deliveries")
    backoff = settings.get("backoff", (1, 60))
    _check_pair(backoff, "backoff", "the first wait and the longest")
    first, longest = (milliseconds(wait, "backoff") for wait in backoff)
    if first > longest:
        raise ValueError("the first wait of backoff must not exceed the longest")
    jobs = period = 0
    if (rate := settings.get("rate")) is not None:
        _check_pair(rate, "rate", "a number of jobs and a time")
        jobs, period = whole(rate[0], "the jobs of rate", 1), milliseconds(rate[1], "the time of rate", 0.001)
    keep = settings.get("keep_finished", 0)
    length = -1 if keep == math.inf else whole(keep, "keep_finished")  # type: ignore[arg-type]
    limits: list[Word] = ["LEASE", lease, "MAXDELIVERIES", deliveries, "BACKOFF", first, longest, "RATE", jobs, period]
    return [
        ["XGROUP", "CREATE", key, GROUP, 0, "MKSTREAM"],
        ["XGROUP", "CFGSET", key, GROUP, *limits, "ORDERBY", "order", "CONSUMERTTL", 3_600_000],
        ["XCFGSET", key, "MAXLEN", length, "ACKED"],
    ]


def arrival(
    delay: Duration | None, at: datetime | float | None, every: tuple[str, Duration | str] | None
) -> list[Word]:
    if sum(option is not None for option in (delay, at, every)) > 1:
        raise ValueError("only one of delay, at and every can be given")
    if delay is not None:
        return ["DELAY", milliseconds(delay, "delay")]
    if at is not None:
        return ["AT", _unix_ms(at)]
    if every is None:
        return []
    _check_pair(every, "every", "a name and a rule")
    name, rule = every
    what = "the rule of every"
    word: Word = name_of(rule, what) if isinstance(rule, str) else milliseconds(rule, what, 0.1)
    return ["EVERY", name_of(name, "the name of every"), word]


def _unix_ms(at: datetime | float) -> int:
    if isinstance(at, datetime):
        if at.utcoffset() is None:
            raise ValueError("at needs a time zone, as in datetime.now(UTC)")
        at = at.timestamp()
    if isinstance(at, bool) or not isinstance(at, int | float):
        raise TypeError(f"at must be a datetime or Unix seconds, not {type(at).__name__}")
    if not 0 <= at < 10**11:
        raise ValueError(f"at must be a time since 1970, in seconds, not {at}")
    return round(at * 1000)


def _check_pair(pair: object, what: str, parts: str) -> None:
    if not isinstance(pair, tuple | list) or len(pair) != 2:
        raise TypeError(f"{what} must be a pair: {parts}")
