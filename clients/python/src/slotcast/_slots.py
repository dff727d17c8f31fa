"""Which node leads which slot."""

import binascii
import itertools
import random
import re
from collections.abc import Iterable

from . import _clock
from ._generated.topology_pb2 import Endpoint, SlotMoved, SlotRange, Topology

SLOTS = 16384
# A map outranks older ones only for a while, since a cluster that is set up anew counts from the start.
EPOCH_SECONDS = 3.0
# So long, calls that any node can serve avoid one that has failed.
_SHUN_SECONDS = 30.0
HASH_TAG = re.compile(rb"[^{]*\{([^}]+)\}")


def slot_of(key: bytes) -> int:
    tag = HASH_TAG.match(key)
    return binascii.crc_hqx(tag[1] if tag else key, 0) % SLOTS


def companion(key: bytes, suffix: bytes) -> bytes:
    """Names a key in the slot of another."""
    return (b"%b:%b" if HASH_TAG.match(key) else b"{%b}:%b") % (key, suffix)


class SlotMap:
    """Begins with one node's topology, and learns all changes from redirects."""

    def __init__(self, seeds: Iterable[str]) -> None:
        self.redirects = 0
        self.addresses = list(seeds)  # the one that failed last comes last
        self._shards = [0] * SLOTS
        self._leaders: dict[int, str] = {}
        self._epoch = 0
        self._epoch_at = 0.0
        self._shunned_until: dict[str, float] = {}
        self._turns = itertools.count(random.getrandbits(30))

    def shard_of(self, slot: int) -> int:
        return self._shards[slot]

    def address_for(self, slot: int | None) -> str:
        """The slot's leader, or else a node that can name it."""
        leader = None if slot is None else self._leaders.get(self._shards[slot])
        return leader or self.addresses[0]

    def next_among(self, addresses: Iterable[str]) -> str:
        """Takes the nodes in turn."""
        among, now = sorted(addresses), _clock.now()
        among = [address for address in among if self._shunned_until.get(address, now) <= now] or among
        return among[next(self._turns) % len(among)]

    def load(self, topology: Topology, teller: str) -> None:
        nodes = {node.node_id: self._meet(node.grpc) for node in topology.nodes if node.grpc.host}
        self.addresses.sort(key=lambda address: address != teller)
        self._epoch, self._epoch_at = topology.config_epoch, _clock.now()
        for shard in topology.shards:
            for slots in shard.ranges:
                self._assign(slots, shard.shard_id)
            if shard.leader_node_id in nodes:
                self._leaders[shard.shard_id] = nodes[shard.leader_node_id]

    def redirect(self, moved: SlotMoved, teller: str) -> None:
        self.redirects += 1
        is_old = moved.config_epoch < self._epoch and _clock.now() - self._epoch_at < EPOCH_SECONDS
        if not moved.leader.host or is_old:
            # It knows no better, so another node is asked next.
            self._leaders.pop(self._shards[moved.slot], None)
            self._ask_last(teller)
            return
        self._epoch, self._epoch_at = moved.config_epoch, _clock.now()
        self._assign(
            moved.range if moved.HasField("range") else SlotRange(first=moved.slot, last=moved.slot), moved.shard_id
        )
        self._leaders[moved.shard_id] = self._meet(moved.leader)
        for replica in moved.replicas:
            self._meet(replica)

    def suspect(self, address: str) -> None:
        """The node leads nothing until a redirect says so."""
        self._leaders = {shard: leader for shard, leader in self._leaders.items() if leader != address}
        self._shunned_until[address] = _clock.now() + _SHUN_SECONDS
        self._ask_last(address)

    def _ask_last(self, address: str) -> None:
        self.addresses.sort(key=lambda other: other == address)

    def _assign(self, slots: SlotRange, shard: int) -> None:
        self._shards[slots.first : slots.last + 1] = [shard] * (slots.last + 1 - slots.first)

    def _meet(self, node: Endpoint) -> str:
        address = f"[{node.host}]:{node.port}" if ":" in node.host else f"{node.host}:{node.port}"
        if address not in self.addresses:
            self.addresses.append(address)
        return address
