import datetime

from google.protobuf import duration_pb2 as _duration_pb2
from . import reply_pb2 as _reply_pb2
from . import stream_pb2 as _stream_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class NackMode(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    NACK_MODE_UNSPECIFIED: _ClassVar[NackMode]
    NACK_MODE_SILENT: _ClassVar[NackMode]
    NACK_MODE_FAIL: _ClassVar[NackMode]
    NACK_MODE_FATAL: _ClassVar[NackMode]
NACK_MODE_UNSPECIFIED: NackMode
NACK_MODE_SILENT: NackMode
NACK_MODE_FAIL: NackMode
NACK_MODE_FATAL: NackMode

class ConsumeRequest(_message.Message):
    __slots__ = ("open", "add", "remove", "credit", "acks", "nacks", "claims")
    OPEN_FIELD_NUMBER: _ClassVar[int]
    ADD_FIELD_NUMBER: _ClassVar[int]
    REMOVE_FIELD_NUMBER: _ClassVar[int]
    CREDIT_FIELD_NUMBER: _ClassVar[int]
    ACKS_FIELD_NUMBER: _ClassVar[int]
    NACKS_FIELD_NUMBER: _ClassVar[int]
    CLAIMS_FIELD_NUMBER: _ClassVar[int]
    open: ConsumeOpen
    add: _containers.RepeatedCompositeFieldContainer[ConsumeStream]
    remove: _containers.RepeatedScalarFieldContainer[bytes]
    credit: ConsumeCredit
    acks: _containers.RepeatedCompositeFieldContainer[ConsumeAck]
    nacks: _containers.RepeatedCompositeFieldContainer[ConsumeNack]
    claims: _containers.RepeatedCompositeFieldContainer[ConsumeClaim]
    def __init__(self, open: _Optional[_Union[ConsumeOpen, _Mapping]] = ..., add: _Optional[_Iterable[_Union[ConsumeStream, _Mapping]]] = ..., remove: _Optional[_Iterable[bytes]] = ..., credit: _Optional[_Union[ConsumeCredit, _Mapping]] = ..., acks: _Optional[_Iterable[_Union[ConsumeAck, _Mapping]]] = ..., nacks: _Optional[_Iterable[_Union[ConsumeNack, _Mapping]]] = ..., claims: _Optional[_Iterable[_Union[ConsumeClaim, _Mapping]]] = ...) -> None: ...

class ConsumeOpen(_message.Message):
    __slots__ = ("group", "consumer", "claim_min_idle", "no_ack", "create_from", "heartbeat", "takes_series")
    GROUP_FIELD_NUMBER: _ClassVar[int]
    CONSUMER_FIELD_NUMBER: _ClassVar[int]
    CLAIM_MIN_IDLE_FIELD_NUMBER: _ClassVar[int]
    NO_ACK_FIELD_NUMBER: _ClassVar[int]
    CREATE_FROM_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    TAKES_SERIES_FIELD_NUMBER: _ClassVar[int]
    group: bytes
    consumer: bytes
    claim_min_idle: _duration_pb2.Duration
    no_ack: bool
    create_from: str
    heartbeat: _duration_pb2.Duration
    takes_series: bool
    def __init__(self, group: _Optional[bytes] = ..., consumer: _Optional[bytes] = ..., claim_min_idle: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., no_ack: _Optional[bool] = ..., create_from: _Optional[str] = ..., heartbeat: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., takes_series: _Optional[bool] = ...) -> None: ...

class ConsumeStream(_message.Message):
    __slots__ = ("key", "resume_token", "only_new", "priority")
    KEY_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    ONLY_NEW_FIELD_NUMBER: _ClassVar[int]
    PRIORITY_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    resume_token: bytes
    only_new: bool
    priority: int
    def __init__(self, key: _Optional[bytes] = ..., resume_token: _Optional[bytes] = ..., only_new: _Optional[bool] = ..., priority: _Optional[int] = ...) -> None: ...

class ConsumeCredit(_message.Message):
    __slots__ = ("entries", "bytes")
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    entries: int
    bytes: int
    def __init__(self, entries: _Optional[int] = ..., bytes: _Optional[int] = ...) -> None: ...

class ConsumeAck(_message.Message):
    __slots__ = ("tag", "key", "ids", "counts")
    TAG_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    IDS_FIELD_NUMBER: _ClassVar[int]
    COUNTS_FIELD_NUMBER: _ClassVar[int]
    tag: int
    key: bytes
    ids: _containers.RepeatedScalarFieldContainer[str]
    counts: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, tag: _Optional[int] = ..., key: _Optional[bytes] = ..., ids: _Optional[_Iterable[str]] = ..., counts: _Optional[_Iterable[int]] = ...) -> None: ...

class ConsumeNack(_message.Message):
    __slots__ = ("tag", "key", "ids", "mode", "delay", "reason")
    TAG_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    IDS_FIELD_NUMBER: _ClassVar[int]
    MODE_FIELD_NUMBER: _ClassVar[int]
    DELAY_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    tag: int
    key: bytes
    ids: _containers.RepeatedScalarFieldContainer[str]
    mode: NackMode
    delay: _duration_pb2.Duration
    reason: str
    def __init__(self, tag: _Optional[int] = ..., key: _Optional[bytes] = ..., ids: _Optional[_Iterable[str]] = ..., mode: _Optional[_Union[NackMode, str]] = ..., delay: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., reason: _Optional[str] = ...) -> None: ...

class ConsumeClaim(_message.Message):
    __slots__ = ("tag", "key", "ids", "min_idle", "renew")
    TAG_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    IDS_FIELD_NUMBER: _ClassVar[int]
    MIN_IDLE_FIELD_NUMBER: _ClassVar[int]
    RENEW_FIELD_NUMBER: _ClassVar[int]
    tag: int
    key: bytes
    ids: _containers.RepeatedScalarFieldContainer[str]
    min_idle: _duration_pb2.Duration
    renew: bool
    def __init__(self, tag: _Optional[int] = ..., key: _Optional[bytes] = ..., ids: _Optional[_Iterable[str]] = ..., min_idle: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., renew: _Optional[bool] = ...) -> None: ...

class ConsumeResponse(_message.Message):
    __slots__ = ("opened", "entries", "settled", "ended", "go_away")
    OPENED_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    SETTLED_FIELD_NUMBER: _ClassVar[int]
    ENDED_FIELD_NUMBER: _ClassVar[int]
    GO_AWAY_FIELD_NUMBER: _ClassVar[int]
    opened: ConsumeOpened
    entries: _containers.RepeatedCompositeFieldContainer[ConsumedEntries]
    settled: _containers.RepeatedCompositeFieldContainer[ConsumeSettled]
    ended: _containers.RepeatedCompositeFieldContainer[ConsumeEnded]
    go_away: ConsumeGoAway
    def __init__(self, opened: _Optional[_Union[ConsumeOpened, _Mapping]] = ..., entries: _Optional[_Iterable[_Union[ConsumedEntries, _Mapping]]] = ..., settled: _Optional[_Iterable[_Union[ConsumeSettled, _Mapping]]] = ..., ended: _Optional[_Iterable[_Union[ConsumeEnded, _Mapping]]] = ..., go_away: _Optional[_Union[ConsumeGoAway, _Mapping]] = ...) -> None: ...

class ConsumeOpened(_message.Message):
    __slots__ = ("node_id", "heartbeat", "takes_series")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    TAKES_SERIES_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    heartbeat: _duration_pb2.Duration
    takes_series: bool
    def __init__(self, node_id: _Optional[str] = ..., heartbeat: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., takes_series: _Optional[bool] = ...) -> None: ...

class ConsumedEntries(_message.Message):
    __slots__ = ("key", "entries", "resume_token")
    KEY_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    entries: _containers.RepeatedCompositeFieldContainer[ConsumedEntry]
    resume_token: bytes
    def __init__(self, key: _Optional[bytes] = ..., entries: _Optional[_Iterable[_Union[ConsumedEntry, _Mapping]]] = ..., resume_token: _Optional[bytes] = ...) -> None: ...

class ConsumedEntry(_message.Message):
    __slots__ = ("entry", "redelivered", "deliveries_before", "idle_before", "lease", "series")
    ENTRY_FIELD_NUMBER: _ClassVar[int]
    REDELIVERED_FIELD_NUMBER: _ClassVar[int]
    DELIVERIES_BEFORE_FIELD_NUMBER: _ClassVar[int]
    IDLE_BEFORE_FIELD_NUMBER: _ClassVar[int]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    SERIES_FIELD_NUMBER: _ClassVar[int]
    entry: _stream_pb2.StreamEntry
    redelivered: bool
    deliveries_before: int
    idle_before: _duration_pb2.Duration
    lease: _duration_pb2.Duration
    series: _stream_pb2.PackedFields
    def __init__(self, entry: _Optional[_Union[_stream_pb2.StreamEntry, _Mapping]] = ..., redelivered: _Optional[bool] = ..., deliveries_before: _Optional[int] = ..., idle_before: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., lease: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., series: _Optional[_Union[_stream_pb2.PackedFields, _Mapping]] = ...) -> None: ...

class ConsumeSettled(_message.Message):
    __slots__ = ("tag", "count", "redirect", "error", "lost_ids", "lease")
    TAG_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    REDIRECT_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    LOST_IDS_FIELD_NUMBER: _ClassVar[int]
    LEASE_FIELD_NUMBER: _ClassVar[int]
    tag: int
    count: int
    redirect: _reply_pb2.Redirect
    error: _reply_pb2.Error
    lost_ids: _containers.RepeatedScalarFieldContainer[str]
    lease: _duration_pb2.Duration
    def __init__(self, tag: _Optional[int] = ..., count: _Optional[int] = ..., redirect: _Optional[_Union[_reply_pb2.Redirect, _Mapping]] = ..., error: _Optional[_Union[_reply_pb2.Error, _Mapping]] = ..., lost_ids: _Optional[_Iterable[str]] = ..., lease: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class ConsumeEnded(_message.Message):
    __slots__ = ("key", "redirect", "error")
    KEY_FIELD_NUMBER: _ClassVar[int]
    REDIRECT_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    redirect: _reply_pb2.Redirect
    error: _reply_pb2.Error
    def __init__(self, key: _Optional[bytes] = ..., redirect: _Optional[_Union[_reply_pb2.Redirect, _Mapping]] = ..., error: _Optional[_Union[_reply_pb2.Error, _Mapping]] = ...) -> None: ...

class ConsumeGoAway(_message.Message):
    __slots__ = ("reason",)
    REASON_FIELD_NUMBER: _ClassVar[int]
    reason: str
    def __init__(self, reason: _Optional[str] = ...) -> None: ...
