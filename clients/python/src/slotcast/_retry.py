"""Which failures pass, and how long to wait for that."""

import asyncio
import random

import grpc

from ._errors import ReplyError
from ._generated.reply_pb2 import Error, Redirect
from ._slots import SlotMap

# After these, another node may do better.
ELSEWHERE = {"CLUSTERDOWN", "LOADING", "MASTERDOWN", "READONLY", "UNBLOCKED"}
_REFUSALS = {
    grpc.StatusCode.FAILED_PRECONDITION,
    grpc.StatusCode.INVALID_ARGUMENT,
    grpc.StatusCode.PERMISSION_DENIED,
    grpc.StatusCode.UNAUTHENTICATED,
    grpc.StatusCode.UNIMPLEMENTED,
}


class Retry(Exception):
    """An attempt has failed, and the next may succeed."""

    def __init__(self, text: str, delay: float = 0, *, in_doubt: bool = False) -> None:
        super().__init__(text)
        self.delay = delay
        self.in_doubt = in_doubt


class Silence(Retry):
    """The node hangs, or a large message is taking its time."""


def is_passing(error: Error) -> bool:
    return error.HasField("retry_delay") or error.code == "INDOUBT" or error.code in ELSEWHERE


def failure_of(outcome: Redirect | Error, slots: SlotMap, address: str) -> Retry | ReplyError:
    """Also tells the map what follows from the answer of the node at `address`."""
    if isinstance(outcome, Redirect):
        slots.redirect(outcome.moved, address)
        return Retry(outcome.text)
    if not is_passing(outcome):
        return ReplyError(outcome.text)
    if outcome.code in ELSEWHERE:
        slots.suspect(address)
    return Retry(outcome.text, outcome.retry_delay.ToMilliseconds() / 1000, in_doubt=outcome.code == "INDOUBT")


def failure_of_status(error: grpc.aio.AioRpcError, address: str) -> Retry | ReplyError:
    text = error.details() or error.code().name
    return ReplyError(text) if error.code() in _REFUSALS else Retry(f"{address}: {text}")


class Backoff:
    """The first retry is immediate, because it usually follows a redirect."""

    def __init__(self) -> None:
        self._ceiling = 0.0

    def reset(self) -> None:
        self._ceiling = 0.0

    async def wait(self, least: float = 0) -> None:
        await asyncio.sleep(least + random.uniform(0, self._ceiling))
        self._ceiling = min(1.0, 2 * self._ceiling or 0.025)
