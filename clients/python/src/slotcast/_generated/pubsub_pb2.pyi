import datetime

from google.protobuf import duration_pb2 as _duration_pb2
from . import reply_pb2 as _reply_pb2
from . import topology_pb2 as _topology_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class SubscriptionKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    SUBSCRIPTION_KIND_UNSPECIFIED: _ClassVar[SubscriptionKind]
    SUBSCRIPTION_KIND_CHANNEL: _ClassVar[SubscriptionKind]
    SUBSCRIPTION_KIND_PATTERN: _ClassVar[SubscriptionKind]
    SUBSCRIPTION_KIND_SHARDED: _ClassVar[SubscriptionKind]
SUBSCRIPTION_KIND_UNSPECIFIED: SubscriptionKind
SUBSCRIPTION_KIND_CHANNEL: SubscriptionKind
SUBSCRIPTION_KIND_PATTERN: SubscriptionKind
SUBSCRIPTION_KIND_SHARDED: SubscriptionKind

class SubscribeRequest(_message.Message):
    __slots__ = ("open", "changes")
    OPEN_FIELD_NUMBER: _ClassVar[int]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    open: SubscribeOpen
    changes: _containers.RepeatedCompositeFieldContainer[SubscriptionChange]
    def __init__(self, open: _Optional[_Union[SubscribeOpen, _Mapping]] = ..., changes: _Optional[_Iterable[_Union[SubscriptionChange, _Mapping]]] = ...) -> None: ...

class SubscribeOpen(_message.Message):
    __slots__ = ("heartbeat",)
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    heartbeat: _duration_pb2.Duration
    def __init__(self, heartbeat: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class SubscriptionChange(_message.Message):
    __slots__ = ("kind", "subscribe", "unsubscribe")
    KIND_FIELD_NUMBER: _ClassVar[int]
    SUBSCRIBE_FIELD_NUMBER: _ClassVar[int]
    UNSUBSCRIBE_FIELD_NUMBER: _ClassVar[int]
    kind: SubscriptionKind
    subscribe: _containers.RepeatedScalarFieldContainer[bytes]
    unsubscribe: _containers.RepeatedScalarFieldContainer[bytes]
    def __init__(self, kind: _Optional[_Union[SubscriptionKind, str]] = ..., subscribe: _Optional[_Iterable[bytes]] = ..., unsubscribe: _Optional[_Iterable[bytes]] = ...) -> None: ...

class SubscribeResponse(_message.Message):
    __slots__ = ("events", "opened", "go_away")
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    OPENED_FIELD_NUMBER: _ClassVar[int]
    GO_AWAY_FIELD_NUMBER: _ClassVar[int]
    events: _containers.RepeatedCompositeFieldContainer[SubscribeEvent]
    opened: SubscribeOpened
    go_away: SubscribeGoAway
    def __init__(self, events: _Optional[_Iterable[_Union[SubscribeEvent, _Mapping]]] = ..., opened: _Optional[_Union[SubscribeOpened, _Mapping]] = ..., go_away: _Optional[_Union[SubscribeGoAway, _Mapping]] = ...) -> None: ...

class SubscribeOpened(_message.Message):
    __slots__ = ("node_id", "heartbeat")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    heartbeat: _duration_pb2.Duration
    def __init__(self, node_id: _Optional[str] = ..., heartbeat: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class SubscribeGoAway(_message.Message):
    __slots__ = ("reason",)
    REASON_FIELD_NUMBER: _ClassVar[int]
    reason: str
    def __init__(self, reason: _Optional[str] = ...) -> None: ...

class SubscribeEvent(_message.Message):
    __slots__ = ("message", "started", "ended", "refused", "moved")
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    STARTED_FIELD_NUMBER: _ClassVar[int]
    ENDED_FIELD_NUMBER: _ClassVar[int]
    REFUSED_FIELD_NUMBER: _ClassVar[int]
    MOVED_FIELD_NUMBER: _ClassVar[int]
    message: PublishedMessage
    started: SubscriptionStarted
    ended: SubscriptionEnded
    refused: SubscriptionRefused
    moved: ChannelMoved
    def __init__(self, message: _Optional[_Union[PublishedMessage, _Mapping]] = ..., started: _Optional[_Union[SubscriptionStarted, _Mapping]] = ..., ended: _Optional[_Union[SubscriptionEnded, _Mapping]] = ..., refused: _Optional[_Union[SubscriptionRefused, _Mapping]] = ..., moved: _Optional[_Union[ChannelMoved, _Mapping]] = ...) -> None: ...

class PublishedMessage(_message.Message):
    __slots__ = ("channel", "payload", "pattern", "sharded", "origin", "sequence")
    CHANNEL_FIELD_NUMBER: _ClassVar[int]
    PAYLOAD_FIELD_NUMBER: _ClassVar[int]
    PATTERN_FIELD_NUMBER: _ClassVar[int]
    SHARDED_FIELD_NUMBER: _ClassVar[int]
    ORIGIN_FIELD_NUMBER: _ClassVar[int]
    SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    channel: bytes
    payload: bytes
    pattern: bytes
    sharded: bool
    origin: str
    sequence: int
    def __init__(self, channel: _Optional[bytes] = ..., payload: _Optional[bytes] = ..., pattern: _Optional[bytes] = ..., sharded: _Optional[bool] = ..., origin: _Optional[str] = ..., sequence: _Optional[int] = ...) -> None: ...

class SubscriptionStarted(_message.Message):
    __slots__ = ("kind", "name", "subscriptions")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    SUBSCRIPTIONS_FIELD_NUMBER: _ClassVar[int]
    kind: SubscriptionKind
    name: bytes
    subscriptions: int
    def __init__(self, kind: _Optional[_Union[SubscriptionKind, str]] = ..., name: _Optional[bytes] = ..., subscriptions: _Optional[int] = ...) -> None: ...

class SubscriptionEnded(_message.Message):
    __slots__ = ("kind", "name", "subscriptions")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    SUBSCRIPTIONS_FIELD_NUMBER: _ClassVar[int]
    kind: SubscriptionKind
    name: bytes
    subscriptions: int
    def __init__(self, kind: _Optional[_Union[SubscriptionKind, str]] = ..., name: _Optional[bytes] = ..., subscriptions: _Optional[int] = ...) -> None: ...

class SubscriptionRefused(_message.Message):
    __slots__ = ("kind", "name", "redirect", "error")
    KIND_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    REDIRECT_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    kind: SubscriptionKind
    name: bytes
    redirect: _reply_pb2.Redirect
    error: _reply_pb2.Error
    def __init__(self, kind: _Optional[_Union[SubscriptionKind, str]] = ..., name: _Optional[bytes] = ..., redirect: _Optional[_Union[_reply_pb2.Redirect, _Mapping]] = ..., error: _Optional[_Union[_reply_pb2.Error, _Mapping]] = ...) -> None: ...

class ChannelMoved(_message.Message):
    __slots__ = ("channel", "moved")
    CHANNEL_FIELD_NUMBER: _ClassVar[int]
    MOVED_FIELD_NUMBER: _ClassVar[int]
    channel: bytes
    moved: _topology_pb2.SlotMoved
    def __init__(self, channel: _Optional[bytes] = ..., moved: _Optional[_Union[_topology_pb2.SlotMoved, _Mapping]] = ...) -> None: ...
