from . import producer_pb2 as _producer_pb2
from . import reply_pb2 as _reply_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class ExecuteRequest(_message.Message):
    __slots__ = ("argv", "producer")
    ARGV_FIELD_NUMBER: _ClassVar[int]
    PRODUCER_FIELD_NUMBER: _ClassVar[int]
    argv: _containers.RepeatedScalarFieldContainer[bytes]
    producer: _producer_pb2.Producer
    def __init__(self, argv: _Optional[_Iterable[bytes]] = ..., producer: _Optional[_Union[_producer_pb2.Producer, _Mapping]] = ...) -> None: ...

class ExecuteResponse(_message.Message):
    __slots__ = ("reply",)
    REPLY_FIELD_NUMBER: _ClassVar[int]
    reply: _reply_pb2.Reply
    def __init__(self, reply: _Optional[_Union[_reply_pb2.Reply, _Mapping]] = ...) -> None: ...

class SessionRequest(_message.Message):
    __slots__ = ("calls",)
    CALLS_FIELD_NUMBER: _ClassVar[int]
    calls: _containers.RepeatedCompositeFieldContainer[Call]
    def __init__(self, calls: _Optional[_Iterable[_Union[Call, _Mapping]]] = ...) -> None: ...

class Call(_message.Message):
    __slots__ = ("tag", "argv", "producer")
    TAG_FIELD_NUMBER: _ClassVar[int]
    ARGV_FIELD_NUMBER: _ClassVar[int]
    PRODUCER_FIELD_NUMBER: _ClassVar[int]
    tag: int
    argv: _containers.RepeatedScalarFieldContainer[bytes]
    producer: _producer_pb2.Producer
    def __init__(self, tag: _Optional[int] = ..., argv: _Optional[_Iterable[bytes]] = ..., producer: _Optional[_Union[_producer_pb2.Producer, _Mapping]] = ...) -> None: ...

class SessionResponse(_message.Message):
    __slots__ = ("results", "config_epoch", "cluster_version")
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    CONFIG_EPOCH_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_VERSION_FIELD_NUMBER: _ClassVar[int]
    results: _containers.RepeatedCompositeFieldContainer[CallResult]
    config_epoch: int
    cluster_version: int
    def __init__(self, results: _Optional[_Iterable[_Union[CallResult, _Mapping]]] = ..., config_epoch: _Optional[int] = ..., cluster_version: _Optional[int] = ...) -> None: ...

class CallResult(_message.Message):
    __slots__ = ("tag", "reply", "redirect", "error")
    TAG_FIELD_NUMBER: _ClassVar[int]
    REPLY_FIELD_NUMBER: _ClassVar[int]
    REDIRECT_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    tag: int
    reply: _reply_pb2.Reply
    redirect: _reply_pb2.Redirect
    error: _reply_pb2.Error
    def __init__(self, tag: _Optional[int] = ..., reply: _Optional[_Union[_reply_pb2.Reply, _Mapping]] = ..., redirect: _Optional[_Union[_reply_pb2.Redirect, _Mapping]] = ..., error: _Optional[_Union[_reply_pb2.Error, _Mapping]] = ...) -> None: ...
