"""What the attempts of one command have shown so far.

A command that may have been executed is sent again only if it just reads, or has a producer's mark.
"""

import copy
import math
from dataclasses import dataclass

from . import _clock
from ._errors import DeadlineError, InDoubtError, ReplyError, SlotcastError
from ._generated.command_service_pb2 import CallResult
from ._generated.producer_pb2 import Producer as Mark
from ._generated.reply_pb2 import Reply
from ._retry import Retry, Silence, failure_of
from ._session import Attempt
from ._slots import SlotMap

# A shard may forget a producer after ten minutes, and would then execute its write again.
_DOUBT_SECONDS_MAX = 9 * 60
# Given before the shard looks for the reply to an earlier attempt, so they do not end a doubt.
_UNASKED = {"DENIED", "NOAUTH", "NOPERM", "WRONGPASS"}


@dataclass(slots=True)
class Cause:
    """The failure to name when a deadline passes."""

    text: str = ""

    def note(self, retry: Retry) -> None:
        # A redirect must not hide why the leader that it names has failed, nor a batch why its predecessor has.
        if not (self.text and (str(retry).startswith("MOVED") or retry.reason == "OUT_OF_ORDER")):
            self.text = str(retry)

    def note_silence(self) -> None:
        if self.text.startswith("MOVED"):
            self.text = f"no answer came after {self.text}"

    def deadline_error(self) -> DeadlineError:
        return DeadlineError(f"the deadline passed: {self.text or 'no answer came'}")


def in_doubt(error: Exception) -> InDoubtError:
    return InDoubtError(f"the write may or may not have happened: {error}")


@dataclass(slots=True)
class Progress:
    slot: int | None
    cause: Cause
    reads: bool = False
    mark: Mark | None = None
    outcome: Reply | Exception | None = None
    doubt_since: float | None = None
    """When the first attempt with an unknown outcome was sent. A paused process notices that much later."""
    silences: int = 0
    is_forgotten: bool = False

    @property
    def safe_until(self) -> float:
        """Until then, the shard certainly recognizes the write."""
        return self.doubt_since + _DOUBT_SECONDS_MAX if self.doubt_since and not self.reads else math.inf

    def take(self, attempt: Attempt, result: CallResult | Exception, slots: SlotMap) -> Retry | None:
        """Sets `outcome`, or returns the failure if another attempt may succeed."""
        if isinstance(result, Exception):
            if not isinstance(result, ReplyError):
                self._doubt(attempt)
            # Many commands share this error, and each `raise` would add to its traceback.
            failure = copy.copy(result)
        elif result.HasField("reply"):
            self.outcome = result.reply
            return None
        elif result.HasField("redirect"):
            self.slot = result.redirect.moved.slot
            failure = failure_of(result.redirect, slots, attempt.address)
        else:
            failure = failure_of(result.error, slots, attempt.address)
        if isinstance(failure, Retry):
            self.cause.note(failure)
            self.silences += isinstance(failure, Silence)
            self.is_forgotten |= failure.reason == "REPLY_FORGOTTEN"
            if failure.in_doubt:
                self._doubt(attempt)
            self.give_up_if_unsafe()
            return failure if self.outcome is None else None
        if isinstance(failure, ReplyError) and failure.code not in _UNASKED:
            self.outcome = failure
        else:
            self.give_up(failure)
        return None

    def abandon(self, attempt: Attempt) -> None:
        """Stops waiting for the result of an attempt."""
        attempt.forget()
        if attempt.sent_at:
            self._doubt(attempt)
            self.cause.note_silence()

    def give_up(self, error: Exception) -> None:
        self.outcome = in_doubt(error) if self.doubt_since and not self.reads else error

    def give_up_if_unsafe(self) -> None:
        is_unsafe = not self.mark or self.is_forgotten or _clock.now() > self.safe_until
        if self.doubt_since and not self.reads and is_unsafe:
            self.give_up(SlotcastError(self.cause.text))

    def _doubt(self, attempt: Attempt) -> None:
        self.doubt_since = self.doubt_since or attempt.sent_at
