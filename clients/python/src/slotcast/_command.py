"""What the client must know of a command to send it, and its reply as Python values."""

from collections.abc import Sequence
from typing import Any

from ._arguments import Word, decode, encode
from ._errors import ReplyError
from ._generated.commands import COMMANDS
from ._generated.reply_pb2 import Reply
from ._slots import slot_of

LARGE = 2**18
_BYTES_MAX = 32 * 2**20
_ARGUMENT_BYTES_MAX = 16 * 2**20
# An argument costs a node more than its bytes, and a frame may have only so many.
_BYTES_AN_ARGUMENT = 64
# They have a key's position, but no shard remembers their replies.
_UNMARKED = {b"SPUBLISH", b"SLOTCAST"}
# These would change a session that all callers share.
_INSTEAD = {
    **dict.fromkeys([b"MULTI", b"EXEC", b"DISCARD", b"WATCH", b"UNWATCH"], "use a script (EVAL)"),
    **dict.fromkeys([b"SUBSCRIBE", b"PSUBSCRIBE", b"SSUBSCRIBE"], "use subscribe()"),
    **dict.fromkeys([b"AUTH", b"HELLO", b"SELECT", b"RESET"], "pass the login and the database to connect()"),
    **dict.fromkeys([b"MONITOR", b"READONLY"], "use a Redis client"),
    b"QUIT": "use close()",
}


def size_of(key: bytes, head: Sequence[bytes], fields: list[bytes]) -> int:
    """What an entry adds to a batch. Raises ValueError if its XADD would be over a limit."""
    size = _BYTES_AN_ARGUMENT
    for word in fields:  # this is faster than `sum` for the few words of most entries
        size += len(word) + _BYTES_AN_ARGUMENT
    # The head of a recurring job has words that the caller chooses.
    if size + len(key) > LARGE or head[0] == b"EVERY":
        return Command([b"XADD", key, *head, *fields]).size
    return size


class Command:
    def __init__(self, words: Sequence[Word]) -> None:
        if not words:
            raise ValueError("a command needs a name")
        self.argv = [encode(word) for word in words]
        self.size = sum(map(len, self.argv)) + _BYTES_AN_ARGUMENT * len(words)
        if (longest := max(map(len, self.argv))) > _ARGUMENT_BYTES_MAX:
            raise ValueError(f"a value may have 16 MiB, and this one has {longest:,} bytes")
        if self.size > _BYTES_MAX:
            raise ValueError(f"a command may have 32 MiB, and this one has {self.size:,} bytes")
        name = self.argv[0].upper()
        if name in _INSTEAD:
            raise ValueError(f"{name.decode()} needs a connection of its own: {_INSTEAD[name]}")
        position, is_counted, self.reads, self.blocks = COMMANDS.get(name, (1, False, False, False))
        if isinstance(position, bytes):
            # The names of a group and its consumer could be taken for options.
            first = 4 if name == b"XREADGROUP" else 1
            options = [word.upper() for word in self.argv[first:]]
            count = options.index(position) if position in options else len(options)
            self.blocks = b"BLOCK" in options[:count]
            position = first + count + 1
        has_key = 0 < position < len(words) and not (is_counted and self.argv[position - 1] == b"0")
        self.key = self.argv[position] if has_key else None
        self.slot = None if self.key is None else slot_of(self.key)
        self.is_marked = not self.reads and name not in _UNMARKED


def value_of(reply: Reply, binary: bool) -> Any:
    match kind := reply.WhichOneof("kind"):
        case "bulk":
            return reply.bulk if binary else decode(reply.bulk)
        case "simple" | "integer" | "verbatim":
            return getattr(reply, kind)
        case "array" | "set":
            return [value_of(item, binary) for item in getattr(reply, kind).items]
        case "map":
            return {value_of(pair.key, binary): value_of(pair.value, binary) for pair in reply.map.pairs}
        case "error":
            return ReplyError(reply.error.text, reason=reply.error.reason)
    return None
