"""What the client raises. Wrong arguments get Python's own TypeError and ValueError."""


class SlotcastError(Exception):
    """The base of the client's errors."""


class ConnectError(SlotcastError):
    """No node answered `connect`."""


class ReplyError(SlotcastError):
    """A node refused the command or the login."""

    @property
    def code(self) -> str:
        """The first word of the error, such as `WRONGTYPE`."""
        return str(self).partition(" ")[0]


class DeadlineError(SlotcastError):
    """The deadline passed, and nothing was written."""


class InDoubtError(SlotcastError):
    """The write may or may not have happened."""


class ClosedError(SlotcastError):
    """The client or consumer is closed."""


class UnrecoverableError(Exception):
    """Raised by a handler to make its job a dead letter at once."""
