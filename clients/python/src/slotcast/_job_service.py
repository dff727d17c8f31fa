"""Reaches JobService. Any node serves it, so a call goes to the queue's leader first and then to the others."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable

import grpc
from google.protobuf.message import Message

from ._cluster import DIALLING, Cluster, Line
from ._duplex import PATIENCE
from ._errors import ClosedError, DeadlineError, InDoubtError, ReplyError
from ._generated.cluster_service_pb2 import GetTopologyRequest, GetTopologyResponse
from ._retry import ELSEWHERE, Backoff, Retry, Silence, details_of, failure_of_status, is_from_node, refusal_of
from ._slots import slot_of

_PROBE_AFTER = 0.75
_REPEATABLE_WRITES = ("Add", "Configure", "ConfigureTenant", "Seek", "Delete", "Signal")


class Route:
    """The nodes that one call has tried. Without a `key` it prefers none, as for a queue with partitions."""

    def __init__(self, cluster: Cluster, key: bytes | None) -> None:
        self.cluster = cluster
        self.slot = None if key is None else slot_of(key)
        self._tried: set[str] = set()

    def next_address(self) -> str:
        slots = self.cluster.slots
        if self._tried.issuperset(slots.addresses):
            self._tried.clear()
        untried = [each for each in (slots.address_for(self.slot), *slots.addresses) if each not in self._tried]
        address = slots.next_among(set(untried)) if self.slot is None else untried[0]
        self._tried.add(address)
        return address

    def reached(self, address: str) -> None:
        self._tried = {address}

    def failure(self, error: grpc.aio.AioRpcError, address: str) -> Retry | ReplyError:
        if is_from_node(error) and error.code() != grpc.StatusCode.INTERNAL:
            refusal, has_delay = refusal_of(error), "google.rpc.RetryInfo" in details_of(error)
            if has_delay or refusal.code in (*ELSEWHERE, "INDOUBT", "TRYAGAIN"):
                return Retry(str(refusal), in_doubt=refusal.code == "INDOUBT")
            return refusal
        if isinstance(failure := failure_of_status(error, address), ReplyError):
            return failure
        return Retry(self.unreachable(address, str(failure)), in_doubt=True)

    def unreachable(self, address: str, text: str) -> str:
        self.cluster.slots.suspect(address)
        return self.cluster.unreached.explain(address, text)


async def ask[Response: Message](
    route: Route,
    method: str,
    request: Message,
    response: type[Response],
    deadline: float | None,
    blocks: float = 0,
    ends_doubt: Callable[[Response], bool] | None = None,
) -> Response:
    """One call, with its retries. The node may take `blocks` seconds longer.

    With `ends_doubt`, a write is safe to repeat, but only some answers make up for one that was lost.
    """
    # By a second time the job may have died again, or a new one may have its id.
    is_once = method in ("Retry", "Remove", "Redrive", "RetryMatching", "RemoveMatching") and not ends_doubt
    serves_adds = method in ("Locate", "Add")
    cluster, backoff, patience = route.cluster, Backoff(), PATIENCE
    retry, in_doubt, is_sent = Retry("no answer came"), False, False
    try:
        async with cluster.calls.timeout(deadline and deadline + blocks, outlasts_close=serves_adds):
            while not (is_once and in_doubt):
                await backoff.wait()
                cluster.check_open()
                address = route.next_address()
                async with cluster.line(address) as line:
                    state = await cluster.dial(line)
                    # The status of a failed call does not tell whether it was sent.
                    if state in DIALLING or ((is_once or ends_doubt) and state != grpc.ChannelConnectivity.READY):
                        retry = Retry(route.unreachable(address, f"{address} cannot be reached"))
                        continue
                    is_sent = True
                    try:
                        async with _while_alive(cluster, line, patience):
                            answer = await cluster.ask(line, f"JobService/{method}", request, response)
                        if in_doubt and ends_doubt and not ends_doubt(answer):
                            break
                        return answer
                    except TimeoutError:
                        await line.retire()
                        retry = Silence(route.unreachable(address, f"{address} does not answer"), in_doubt=True)
                        patience = min(patience + PATIENCE, 12 * PATIENCE)  # it may be a large page on a slow network
                    except grpc.aio.AioRpcError as error:
                        if isinstance(failure := route.failure(error, address), ReplyError):
                            if in_doubt and ends_doubt:
                                break
                            raise failure from None
                        retry = failure
                in_doubt, is_sent = in_doubt or retry.in_doubt, False
        end: Exception = retry
    except TimeoutError:
        if is_sent:
            # Calls with short deadlines must also get past a hung node, or a silent connection.
            cluster.slots.suspect(address)
            await line.retire()
        end = DeadlineError(f"the deadline passed: {retry}")
    except ClosedError as closed:
        end = closed
    if (in_doubt or is_sent) and (is_once or ends_doubt or method in _REPEATABLE_WRITES):
        raise InDoubtError(f"the write may or may not have happened: {end}")
    raise end


@contextlib.asynccontextmanager
async def _while_alive(cluster: Cluster, line: Line, patience: float) -> AsyncIterator[None]:
    """Raises TimeoutError if the node hangs. One that answers other calls is only slow, and may finish its work."""

    async def probe() -> None:
        await asyncio.sleep(_PROBE_AFTER)
        while not silence.expired():
            silence.reschedule(asyncio.get_running_loop().time() + patience)
            await _probe(cluster, line)
            if not silence.expired():
                silence.reschedule(None)
            await asyncio.sleep(_PROBE_AFTER)

    async with asyncio.timeout(None) as silence:
        probing = asyncio.create_task(probe())
        try:
            yield
        finally:
            probing.cancel()


async def _probe(cluster: Cluster, line: Line) -> None:
    """Returns once the node has answered. Calls share a recent answer, since a thousand of them may wait for jobs."""
    now = asyncio.get_running_loop().time
    async with line.probing:
        if now() - line.probed_at > _PROBE_AFTER / 3:
            with contextlib.suppress(grpc.aio.AioRpcError, ClosedError):
                await cluster.ask(line, "ClusterService/GetTopology", GetTopologyRequest(), GetTopologyResponse)
            line.probed_at = now()
