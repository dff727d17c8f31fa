import datetime

from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from . import stream_pb2 as _stream_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class EntryState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    ENTRY_STATE_UNSPECIFIED: _ClassVar[EntryState]
    ENTRY_STATE_NEW: _ClassVar[EntryState]
    ENTRY_STATE_HELD: _ClassVar[EntryState]
    ENTRY_STATE_READY: _ClassVar[EntryState]
    ENTRY_STATE_WAITING: _ClassVar[EntryState]
    ENTRY_STATE_LEASED: _ClassVar[EntryState]
    ENTRY_STATE_DONE: _ClassVar[EntryState]
ENTRY_STATE_UNSPECIFIED: EntryState
ENTRY_STATE_NEW: EntryState
ENTRY_STATE_HELD: EntryState
ENTRY_STATE_READY: EntryState
ENTRY_STATE_WAITING: EntryState
ENTRY_STATE_LEASED: EntryState
ENTRY_STATE_DONE: EntryState

class GroupSettings(_message.Message):
    __slots__ = ("lease", "max_deliveries", "backoff", "dead_letter_key", "order_by", "filter", "max_in_flight", "prefetch", "rate", "pause", "consumer_ttl", "history")
    LEASE_FIELD_NUMBER: _ClassVar[int]
    MAX_DELIVERIES_FIELD_NUMBER: _ClassVar[int]
    BACKOFF_FIELD_NUMBER: _ClassVar[int]
    DEAD_LETTER_KEY_FIELD_NUMBER: _ClassVar[int]
    ORDER_BY_FIELD_NUMBER: _ClassVar[int]
    FILTER_FIELD_NUMBER: _ClassVar[int]
    MAX_IN_FLIGHT_FIELD_NUMBER: _ClassVar[int]
    PREFETCH_FIELD_NUMBER: _ClassVar[int]
    RATE_FIELD_NUMBER: _ClassVar[int]
    PAUSE_FIELD_NUMBER: _ClassVar[int]
    CONSUMER_TTL_FIELD_NUMBER: _ClassVar[int]
    HISTORY_FIELD_NUMBER: _ClassVar[int]
    lease: _duration_pb2.Duration
    max_deliveries: int
    backoff: Backoff
    dead_letter_key: bytes
    order_by: bytes
    filter: FieldFilter
    max_in_flight: int
    prefetch: int
    rate: Rate
    pause: _duration_pb2.Duration
    consumer_ttl: _duration_pb2.Duration
    history: int
    def __init__(self, lease: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., max_deliveries: _Optional[int] = ..., backoff: _Optional[_Union[Backoff, _Mapping]] = ..., dead_letter_key: _Optional[bytes] = ..., order_by: _Optional[bytes] = ..., filter: _Optional[_Union[FieldFilter, _Mapping]] = ..., max_in_flight: _Optional[int] = ..., prefetch: _Optional[int] = ..., rate: _Optional[_Union[Rate, _Mapping]] = ..., pause: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., consumer_ttl: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., history: _Optional[int] = ...) -> None: ...

class Backoff(_message.Message):
    __slots__ = ("min", "max")
    MIN_FIELD_NUMBER: _ClassVar[int]
    MAX_FIELD_NUMBER: _ClassVar[int]
    min: _duration_pb2.Duration
    max: _duration_pb2.Duration
    def __init__(self, min: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., max: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class FieldFilter(_message.Message):
    __slots__ = ("field", "pattern")
    FIELD_FIELD_NUMBER: _ClassVar[int]
    PATTERN_FIELD_NUMBER: _ClassVar[int]
    field: bytes
    pattern: bytes
    def __init__(self, field: _Optional[bytes] = ..., pattern: _Optional[bytes] = ...) -> None: ...

class Rate(_message.Message):
    __slots__ = ("count", "period")
    COUNT_FIELD_NUMBER: _ClassVar[int]
    PERIOD_FIELD_NUMBER: _ClassVar[int]
    count: int
    period: _duration_pb2.Duration
    def __init__(self, count: _Optional[int] = ..., period: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class Retention(_message.Message):
    __slots__ = ("max_length", "max_age", "max_bytes", "references")
    MAX_LENGTH_FIELD_NUMBER: _ClassVar[int]
    MAX_AGE_FIELD_NUMBER: _ClassVar[int]
    MAX_BYTES_FIELD_NUMBER: _ClassVar[int]
    REFERENCES_FIELD_NUMBER: _ClassVar[int]
    max_length: int
    max_age: _duration_pb2.Duration
    max_bytes: int
    references: _stream_pb2.ReferencePolicy
    def __init__(self, max_length: _Optional[int] = ..., max_age: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., max_bytes: _Optional[int] = ..., references: _Optional[_Union[_stream_pb2.ReferencePolicy, str]] = ...) -> None: ...

class Recurrence(_message.Message):
    __slots__ = ("name", "interval", "cron")
    NAME_FIELD_NUMBER: _ClassVar[int]
    INTERVAL_FIELD_NUMBER: _ClassVar[int]
    CRON_FIELD_NUMBER: _ClassVar[int]
    name: bytes
    interval: _duration_pb2.Duration
    cron: str
    def __init__(self, name: _Optional[bytes] = ..., interval: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., cron: _Optional[str] = ...) -> None: ...

class PendingReference(_message.Message):
    __slots__ = ("key", "group", "id")
    KEY_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    group: bytes
    id: str
    def __init__(self, key: _Optional[bytes] = ..., group: _Optional[bytes] = ..., id: _Optional[str] = ...) -> None: ...

class EntryInGroup(_message.Message):
    __slots__ = ("group", "state", "consumer", "deliveries", "since", "until", "history")
    GROUP_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    CONSUMER_FIELD_NUMBER: _ClassVar[int]
    DELIVERIES_FIELD_NUMBER: _ClassVar[int]
    SINCE_FIELD_NUMBER: _ClassVar[int]
    UNTIL_FIELD_NUMBER: _ClassVar[int]
    HISTORY_FIELD_NUMBER: _ClassVar[int]
    group: bytes
    state: EntryState
    consumer: bytes
    deliveries: int
    since: _timestamp_pb2.Timestamp
    until: _timestamp_pb2.Timestamp
    history: _containers.RepeatedCompositeFieldContainer[DeliveryEvent]
    def __init__(self, group: _Optional[bytes] = ..., state: _Optional[_Union[EntryState, str]] = ..., consumer: _Optional[bytes] = ..., deliveries: _Optional[int] = ..., since: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., until: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., history: _Optional[_Iterable[_Union[DeliveryEvent, _Mapping]]] = ...) -> None: ...

class DeliveryEvent(_message.Message):
    __slots__ = ("consumer", "time", "reason")
    CONSUMER_FIELD_NUMBER: _ClassVar[int]
    TIME_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    consumer: bytes
    time: _timestamp_pb2.Timestamp
    reason: str
    def __init__(self, consumer: _Optional[bytes] = ..., time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., reason: _Optional[str] = ...) -> None: ...
