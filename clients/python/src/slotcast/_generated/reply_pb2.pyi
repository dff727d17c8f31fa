import datetime

from google.protobuf import duration_pb2 as _duration_pb2
from . import topology_pb2 as _topology_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Reply(_message.Message):
    __slots__ = ("null_value", "simple", "integer", "bulk", "array", "map", "set", "verbatim", "error")
    NULL_VALUE_FIELD_NUMBER: _ClassVar[int]
    SIMPLE_FIELD_NUMBER: _ClassVar[int]
    INTEGER_FIELD_NUMBER: _ClassVar[int]
    BULK_FIELD_NUMBER: _ClassVar[int]
    ARRAY_FIELD_NUMBER: _ClassVar[int]
    MAP_FIELD_NUMBER: _ClassVar[int]
    SET_FIELD_NUMBER: _ClassVar[int]
    VERBATIM_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    null_value: Null
    simple: str
    integer: int
    bulk: bytes
    array: ReplyArray
    map: ReplyMap
    set: ReplyArray
    verbatim: str
    error: Error
    def __init__(self, null_value: _Optional[_Union[Null, _Mapping]] = ..., simple: _Optional[str] = ..., integer: _Optional[int] = ..., bulk: _Optional[bytes] = ..., array: _Optional[_Union[ReplyArray, _Mapping]] = ..., map: _Optional[_Union[ReplyMap, _Mapping]] = ..., set: _Optional[_Union[ReplyArray, _Mapping]] = ..., verbatim: _Optional[str] = ..., error: _Optional[_Union[Error, _Mapping]] = ...) -> None: ...

class Null(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class ReplyArray(_message.Message):
    __slots__ = ("items",)
    ITEMS_FIELD_NUMBER: _ClassVar[int]
    items: _containers.RepeatedCompositeFieldContainer[Reply]
    def __init__(self, items: _Optional[_Iterable[_Union[Reply, _Mapping]]] = ...) -> None: ...

class ReplyMap(_message.Message):
    __slots__ = ("pairs",)
    PAIRS_FIELD_NUMBER: _ClassVar[int]
    pairs: _containers.RepeatedCompositeFieldContainer[ReplyPair]
    def __init__(self, pairs: _Optional[_Iterable[_Union[ReplyPair, _Mapping]]] = ...) -> None: ...

class ReplyPair(_message.Message):
    __slots__ = ("key", "value")
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    key: Reply
    value: Reply
    def __init__(self, key: _Optional[_Union[Reply, _Mapping]] = ..., value: _Optional[_Union[Reply, _Mapping]] = ...) -> None: ...

class Error(_message.Message):
    __slots__ = ("code", "text", "retry_delay", "reason")
    CODE_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    RETRY_DELAY_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    code: str
    text: str
    retry_delay: _duration_pb2.Duration
    reason: str
    def __init__(self, code: _Optional[str] = ..., text: _Optional[str] = ..., retry_delay: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., reason: _Optional[str] = ...) -> None: ...

class Redirect(_message.Message):
    __slots__ = ("text", "moved")
    TEXT_FIELD_NUMBER: _ClassVar[int]
    MOVED_FIELD_NUMBER: _ClassVar[int]
    text: str
    moved: _topology_pb2.SlotMoved
    def __init__(self, text: _Optional[str] = ..., moved: _Optional[_Union[_topology_pb2.SlotMoved, _Mapping]] = ...) -> None: ...
