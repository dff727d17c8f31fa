import datetime

from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class ReferencePolicy(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    REFERENCE_POLICY_UNSPECIFIED: _ClassVar[ReferencePolicy]
    REFERENCE_POLICY_KEEP: _ClassVar[ReferencePolicy]
    REFERENCE_POLICY_DELETE: _ClassVar[ReferencePolicy]
    REFERENCE_POLICY_ACKED: _ClassVar[ReferencePolicy]

class DeleteOutcome(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    DELETE_OUTCOME_UNSPECIFIED: _ClassVar[DeleteOutcome]
    DELETE_OUTCOME_DELETED: _ClassVar[DeleteOutcome]
    DELETE_OUTCOME_REFERENCED: _ClassVar[DeleteOutcome]
    DELETE_OUTCOME_MISSING: _ClassVar[DeleteOutcome]
REFERENCE_POLICY_UNSPECIFIED: ReferencePolicy
REFERENCE_POLICY_KEEP: ReferencePolicy
REFERENCE_POLICY_DELETE: ReferencePolicy
REFERENCE_POLICY_ACKED: ReferencePolicy
DELETE_OUTCOME_UNSPECIFIED: DeleteOutcome
DELETE_OUTCOME_DELETED: DeleteOutcome
DELETE_OUTCOME_REFERENCED: DeleteOutcome
DELETE_OUTCOME_MISSING: DeleteOutcome

class Field(_message.Message):
    __slots__ = ("name", "value")
    NAME_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    name: bytes
    value: bytes
    def __init__(self, name: _Optional[bytes] = ..., value: _Optional[bytes] = ...) -> None: ...

class StreamEntry(_message.Message):
    __slots__ = ("id", "fields", "deleted", "history")
    ID_FIELD_NUMBER: _ClassVar[int]
    FIELDS_FIELD_NUMBER: _ClassVar[int]
    DELETED_FIELD_NUMBER: _ClassVar[int]
    HISTORY_FIELD_NUMBER: _ClassVar[int]
    id: str
    fields: _containers.RepeatedCompositeFieldContainer[Field]
    deleted: bool
    history: DeliveryHistory
    def __init__(self, id: _Optional[str] = ..., fields: _Optional[_Iterable[_Union[Field, _Mapping]]] = ..., deleted: _Optional[bool] = ..., history: _Optional[_Union[DeliveryHistory, _Mapping]] = ...) -> None: ...

class PackedFields(_message.Message):
    __slots__ = ("count", "names", "values")
    COUNT_FIELD_NUMBER: _ClassVar[int]
    NAMES_FIELD_NUMBER: _ClassVar[int]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    count: int
    names: _containers.RepeatedScalarFieldContainer[bytes]
    values: bytes
    def __init__(self, count: _Optional[int] = ..., names: _Optional[_Iterable[bytes]] = ..., values: _Optional[bytes] = ...) -> None: ...

class DeliveryHistory(_message.Message):
    __slots__ = ("idle", "delivery_count")
    IDLE_FIELD_NUMBER: _ClassVar[int]
    DELIVERY_COUNT_FIELD_NUMBER: _ClassVar[int]
    idle: _duration_pb2.Duration
    delivery_count: int
    def __init__(self, idle: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., delivery_count: _Optional[int] = ...) -> None: ...

class StreamEntries(_message.Message):
    __slots__ = ("key", "entries")
    KEY_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    entries: _containers.RepeatedCompositeFieldContainer[StreamEntry]
    def __init__(self, key: _Optional[bytes] = ..., entries: _Optional[_Iterable[_Union[StreamEntry, _Mapping]]] = ...) -> None: ...

class StreamPosition(_message.Message):
    __slots__ = ("key", "after")
    KEY_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    after: str
    def __init__(self, key: _Optional[bytes] = ..., after: _Optional[str] = ...) -> None: ...

class TrimPolicy(_message.Message):
    __slots__ = ("max_length", "min_id", "approximate", "limit", "references")
    MAX_LENGTH_FIELD_NUMBER: _ClassVar[int]
    MIN_ID_FIELD_NUMBER: _ClassVar[int]
    APPROXIMATE_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    REFERENCES_FIELD_NUMBER: _ClassVar[int]
    max_length: int
    min_id: str
    approximate: bool
    limit: int
    references: ReferencePolicy
    def __init__(self, max_length: _Optional[int] = ..., min_id: _Optional[str] = ..., approximate: _Optional[bool] = ..., limit: _Optional[int] = ..., references: _Optional[_Union[ReferencePolicy, str]] = ...) -> None: ...

class Group(_message.Message):
    __slots__ = ("name", "consumers", "pending", "last_delivered_id", "entries_read", "lag")
    NAME_FIELD_NUMBER: _ClassVar[int]
    CONSUMERS_FIELD_NUMBER: _ClassVar[int]
    PENDING_FIELD_NUMBER: _ClassVar[int]
    LAST_DELIVERED_ID_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_READ_FIELD_NUMBER: _ClassVar[int]
    LAG_FIELD_NUMBER: _ClassVar[int]
    name: bytes
    consumers: int
    pending: int
    last_delivered_id: str
    entries_read: int
    lag: int
    def __init__(self, name: _Optional[bytes] = ..., consumers: _Optional[int] = ..., pending: _Optional[int] = ..., last_delivered_id: _Optional[str] = ..., entries_read: _Optional[int] = ..., lag: _Optional[int] = ...) -> None: ...
