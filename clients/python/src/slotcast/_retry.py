"""Which failures pass, and how long to wait for that."""

import asyncio
import random

import grpc
from google.protobuf.any_pb2 import Any
from google.protobuf.empty_pb2 import Empty
from google.protobuf.unknown_fields import UnknownFieldSet
from google.protobuf.wrappers_pb2 import StringValue

from ._errors import ReplyError
from ._generated.reply_pb2 import Error, Redirect
from ._slots import SlotMap

# After these, another node may do better.
ELSEWHERE = {"CLUSTERDOWN", "LOADING", "MASTERDOWN", "READONLY", "UNBLOCKED"}
_STATUS_DETAILS_FIELD = 3
_REFUSALS = {
    grpc.StatusCode.FAILED_PRECONDITION,
    grpc.StatusCode.PERMISSION_DENIED,
    grpc.StatusCode.UNAUTHENTICATED,
}


class Retry(Exception):
    """An attempt has failed, and the next may succeed."""

    def __init__(self, text: str, delay: float = 0, *, in_doubt: bool = False, reason: str = "") -> None:
        super().__init__(text)
        self.delay = delay
        self.in_doubt = in_doubt
        self.reason = reason


class Silence(Retry):
    """The node hangs, or a large message is taking its time."""


def is_passing(error: Error) -> bool:
    return error.HasField("retry_delay") or error.code == "INDOUBT" or error.code in ELSEWHERE


def failure_of(outcome: Redirect | Error, slots: SlotMap, address: str) -> Retry | ReplyError:
    """Also tells the map what follows from the answer of the node at `address`."""
    if isinstance(outcome, Redirect):
        slots.redirect(outcome.moved, address)
        return Retry(outcome.text)
    error = ReplyError(outcome.text, reason=outcome.reason)
    if not is_passing(outcome):
        return error
    if outcome.code in ELSEWHERE:
        slots.suspect(address)
    delay = outcome.retry_delay.ToMilliseconds() / 1000
    return Retry(outcome.text, delay, in_doubt=outcome.code == "INDOUBT", reason=error.reason)


def is_from_node(error: grpc.aio.AioRpcError) -> bool:
    """Any other status may be that of a proxy, such as UNIMPLEMENTED for 404 or PERMISSION_DENIED for 403."""
    return "slotcast-code" in dict(tuple(error.trailing_metadata() or ()))


def details_of(error: grpc.aio.AioRpcError) -> dict[str, bytes]:
    """The details of a call's google.rpc.Status by their types. The stubs for that would be another dependency."""
    packed = dict(tuple(error.trailing_metadata() or ())).get("grpc-status-details-bin")
    status = UnknownFieldSet(Empty.FromString(packed if isinstance(packed, bytes) else b""))
    fields = (status[index] for index in range(len(status)))
    details = (Any.FromString(field.data) for field in fields if field.field_number == _STATUS_DETAILS_FIELD)
    return {detail.TypeName(): detail.value for detail in details}


def refusal_of(error: grpc.aio.AioRpcError) -> ReplyError:
    # The reason is the first field of ErrorInfo, as the value is of StringValue.
    reason = StringValue.FromString(details_of(error).get("google.rpc.ErrorInfo", b"")).value
    return ReplyError(error.details() or error.code().name, reason=reason)


def failure_of_status(error: grpc.aio.AioRpcError, address: str) -> Retry | ReplyError:
    # A node refuses a malformed frame without its trailer, but gRPC turns no answer of a proxy into that status.
    if error.code() == grpc.StatusCode.INVALID_ARGUMENT or (error.code() in _REFUSALS and is_from_node(error)):
        return refusal_of(error)
    return Retry(f"{address}: {error.details() or error.code().name}")


class Backoff:
    """The first retry is immediate, because it usually follows a redirect."""

    def __init__(self) -> None:
        self._ceiling = 0.0

    def reset(self) -> None:
        self._ceiling = 0.0

    def next(self) -> float:
        ceiling, self._ceiling = self._ceiling, min(1.0, 2 * self._ceiling or 0.025)
        return random.uniform(0, ceiling)

    async def wait(self, least: float = 0) -> None:
        await asyncio.sleep(least + self.next())
