import datetime

from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from . import delivery_pb2 as _delivery_pb2
from . import stream_pb2 as _stream_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class JobState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    JOB_STATE_UNSPECIFIED: _ClassVar[JobState]
    JOB_STATE_DELAYED: _ClassVar[JobState]
    JOB_STATE_WAITING: _ClassVar[JobState]
    JOB_STATE_RUNNING: _ClassVar[JobState]
    JOB_STATE_DONE: _ClassVar[JobState]
    JOB_STATE_DEAD: _ClassVar[JobState]
JOB_STATE_UNSPECIFIED: JobState
JOB_STATE_DELAYED: JobState
JOB_STATE_WAITING: JobState
JOB_STATE_RUNNING: JobState
JOB_STATE_DONE: JobState
JOB_STATE_DEAD: JobState

class Job(_message.Message):
    __slots__ = ("id", "entry", "state", "data", "order", "deliveries", "worker", "progress", "result", "error", "add_time", "due_time", "start_time", "end_time", "schedule", "rule", "failure", "attempts", "group", "tenant", "waits_for", "cells", "parent", "discards_result")
    ID_FIELD_NUMBER: _ClassVar[int]
    ENTRY_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    ORDER_FIELD_NUMBER: _ClassVar[int]
    DELIVERIES_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    ADD_TIME_FIELD_NUMBER: _ClassVar[int]
    DUE_TIME_FIELD_NUMBER: _ClassVar[int]
    START_TIME_FIELD_NUMBER: _ClassVar[int]
    END_TIME_FIELD_NUMBER: _ClassVar[int]
    SCHEDULE_FIELD_NUMBER: _ClassVar[int]
    RULE_FIELD_NUMBER: _ClassVar[int]
    FAILURE_FIELD_NUMBER: _ClassVar[int]
    ATTEMPTS_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    TENANT_FIELD_NUMBER: _ClassVar[int]
    WAITS_FOR_FIELD_NUMBER: _ClassVar[int]
    CELLS_FIELD_NUMBER: _ClassVar[int]
    PARENT_FIELD_NUMBER: _ClassVar[int]
    DISCARDS_RESULT_FIELD_NUMBER: _ClassVar[int]
    id: str
    entry: str
    state: JobState
    data: bytes
    order: str
    deliveries: int
    worker: str
    progress: bytes
    result: bytes
    error: str
    add_time: _timestamp_pb2.Timestamp
    due_time: _timestamp_pb2.Timestamp
    start_time: _timestamp_pb2.Timestamp
    end_time: _timestamp_pb2.Timestamp
    schedule: str
    rule: str
    failure: JobFailure
    attempts: _containers.RepeatedCompositeFieldContainer[JobAttempt]
    group: str
    tenant: str
    waits_for: str
    cells: _containers.RepeatedCompositeFieldContainer[JobCell]
    parent: JobParent
    discards_result: bool
    def __init__(self, id: _Optional[str] = ..., entry: _Optional[str] = ..., state: _Optional[_Union[JobState, str]] = ..., data: _Optional[bytes] = ..., order: _Optional[str] = ..., deliveries: _Optional[int] = ..., worker: _Optional[str] = ..., progress: _Optional[bytes] = ..., result: _Optional[bytes] = ..., error: _Optional[str] = ..., add_time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., due_time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., start_time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., end_time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., schedule: _Optional[str] = ..., rule: _Optional[str] = ..., failure: _Optional[_Union[JobFailure, _Mapping]] = ..., attempts: _Optional[_Iterable[_Union[JobAttempt, _Mapping]]] = ..., group: _Optional[str] = ..., tenant: _Optional[str] = ..., waits_for: _Optional[str] = ..., cells: _Optional[_Iterable[_Union[JobCell, _Mapping]]] = ..., parent: _Optional[_Union[JobParent, _Mapping]] = ..., discards_result: _Optional[bool] = ...) -> None: ...

class JobCell(_message.Message):
    __slots__ = ("name", "kind", "state", "value", "value_bytes", "start_time", "due_time", "end_time", "children")
    NAME_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    VALUE_BYTES_FIELD_NUMBER: _ClassVar[int]
    START_TIME_FIELD_NUMBER: _ClassVar[int]
    DUE_TIME_FIELD_NUMBER: _ClassVar[int]
    END_TIME_FIELD_NUMBER: _ClassVar[int]
    CHILDREN_FIELD_NUMBER: _ClassVar[int]
    name: str
    kind: str
    state: str
    value: bytes
    value_bytes: int
    start_time: _timestamp_pb2.Timestamp
    due_time: _timestamp_pb2.Timestamp
    end_time: _timestamp_pb2.Timestamp
    children: ChildrenProgress
    def __init__(self, name: _Optional[str] = ..., kind: _Optional[str] = ..., state: _Optional[str] = ..., value: _Optional[bytes] = ..., value_bytes: _Optional[int] = ..., start_time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., due_time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., end_time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., children: _Optional[_Union[ChildrenProgress, _Mapping]] = ...) -> None: ...

class ChildrenProgress(_message.Message):
    __slots__ = ("queue", "id_prefix", "count", "done", "failed")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    ID_PREFIX_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    DONE_FIELD_NUMBER: _ClassVar[int]
    FAILED_FIELD_NUMBER: _ClassVar[int]
    queue: str
    id_prefix: str
    count: int
    done: int
    failed: int
    def __init__(self, queue: _Optional[str] = ..., id_prefix: _Optional[str] = ..., count: _Optional[int] = ..., done: _Optional[int] = ..., failed: _Optional[int] = ...) -> None: ...

class JobParent(_message.Message):
    __slots__ = ("queue", "id")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    queue: str
    id: str
    def __init__(self, queue: _Optional[str] = ..., id: _Optional[str] = ...) -> None: ...

class JobFailure(_message.Message):
    __slots__ = ("type", "message", "stack", "causes", "truncated")
    TYPE_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    STACK_FIELD_NUMBER: _ClassVar[int]
    CAUSES_FIELD_NUMBER: _ClassVar[int]
    TRUNCATED_FIELD_NUMBER: _ClassVar[int]
    type: str
    message: str
    stack: str
    causes: _containers.RepeatedCompositeFieldContainer[JobFailureCause]
    truncated: bool
    def __init__(self, type: _Optional[str] = ..., message: _Optional[str] = ..., stack: _Optional[str] = ..., causes: _Optional[_Iterable[_Union[JobFailureCause, _Mapping]]] = ..., truncated: _Optional[bool] = ...) -> None: ...

class JobFailureCause(_message.Message):
    __slots__ = ("type", "message", "stack")
    TYPE_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    STACK_FIELD_NUMBER: _ClassVar[int]
    type: str
    message: str
    stack: str
    def __init__(self, type: _Optional[str] = ..., message: _Optional[str] = ..., stack: _Optional[str] = ...) -> None: ...

class JobAttempt(_message.Message):
    __slots__ = ("worker", "start_time", "end_time", "reason")
    WORKER_FIELD_NUMBER: _ClassVar[int]
    START_TIME_FIELD_NUMBER: _ClassVar[int]
    END_TIME_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    worker: str
    start_time: _timestamp_pb2.Timestamp
    end_time: _timestamp_pb2.Timestamp
    reason: str
    def __init__(self, worker: _Optional[str] = ..., start_time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., end_time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., reason: _Optional[str] = ...) -> None: ...

class JobSelector(_message.Message):
    __slots__ = ("id", "entry", "schedule", "tenant")
    ID_FIELD_NUMBER: _ClassVar[int]
    ENTRY_FIELD_NUMBER: _ClassVar[int]
    SCHEDULE_FIELD_NUMBER: _ClassVar[int]
    TENANT_FIELD_NUMBER: _ClassVar[int]
    id: str
    entry: str
    schedule: str
    tenant: str
    def __init__(self, id: _Optional[str] = ..., entry: _Optional[str] = ..., schedule: _Optional[str] = ..., tenant: _Optional[str] = ...) -> None: ...

class JobFilter(_message.Message):
    __slots__ = ("tenant", "id_prefix", "error_contains", "parked")
    TENANT_FIELD_NUMBER: _ClassVar[int]
    ID_PREFIX_FIELD_NUMBER: _ClassVar[int]
    ERROR_CONTAINS_FIELD_NUMBER: _ClassVar[int]
    PARKED_FIELD_NUMBER: _ClassVar[int]
    tenant: str
    id_prefix: str
    error_contains: str
    parked: bool
    def __init__(self, tenant: _Optional[str] = ..., id_prefix: _Optional[str] = ..., error_contains: _Optional[str] = ..., parked: _Optional[bool] = ...) -> None: ...

class NewJob(_message.Message):
    __slots__ = ("data", "id", "order", "delay", "at", "every", "skip_if_waiting", "timeout", "keep_result", "fields", "unique", "replace", "tenant")
    DATA_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    ORDER_FIELD_NUMBER: _ClassVar[int]
    DELAY_FIELD_NUMBER: _ClassVar[int]
    AT_FIELD_NUMBER: _ClassVar[int]
    EVERY_FIELD_NUMBER: _ClassVar[int]
    SKIP_IF_WAITING_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_FIELD_NUMBER: _ClassVar[int]
    KEEP_RESULT_FIELD_NUMBER: _ClassVar[int]
    FIELDS_FIELD_NUMBER: _ClassVar[int]
    UNIQUE_FIELD_NUMBER: _ClassVar[int]
    REPLACE_FIELD_NUMBER: _ClassVar[int]
    TENANT_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    id: str
    order: str
    delay: _duration_pb2.Duration
    at: _timestamp_pb2.Timestamp
    every: _delivery_pb2.Recurrence
    skip_if_waiting: bool
    timeout: _duration_pb2.Duration
    keep_result: bool
    fields: _containers.RepeatedCompositeFieldContainer[_stream_pb2.Field]
    unique: str
    replace: bool
    tenant: str
    def __init__(self, data: _Optional[bytes] = ..., id: _Optional[str] = ..., order: _Optional[str] = ..., delay: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., at: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ..., every: _Optional[_Union[_delivery_pb2.Recurrence, _Mapping]] = ..., skip_if_waiting: _Optional[bool] = ..., timeout: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., keep_result: _Optional[bool] = ..., fields: _Optional[_Iterable[_Union[_stream_pb2.Field, _Mapping]]] = ..., unique: _Optional[str] = ..., replace: _Optional[bool] = ..., tenant: _Optional[str] = ...) -> None: ...

class QueueSettings(_message.Message):
    __slots__ = ("lease", "max_deliveries", "backoff", "rate", "keep_finished", "timeout", "paused", "retention", "groups", "max_running", "tenants")
    LEASE_FIELD_NUMBER: _ClassVar[int]
    MAX_DELIVERIES_FIELD_NUMBER: _ClassVar[int]
    BACKOFF_FIELD_NUMBER: _ClassVar[int]
    RATE_FIELD_NUMBER: _ClassVar[int]
    KEEP_FINISHED_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_FIELD_NUMBER: _ClassVar[int]
    PAUSED_FIELD_NUMBER: _ClassVar[int]
    RETENTION_FIELD_NUMBER: _ClassVar[int]
    GROUPS_FIELD_NUMBER: _ClassVar[int]
    MAX_RUNNING_FIELD_NUMBER: _ClassVar[int]
    TENANTS_FIELD_NUMBER: _ClassVar[int]
    lease: _duration_pb2.Duration
    max_deliveries: int
    backoff: _delivery_pb2.Backoff
    rate: _delivery_pb2.Rate
    keep_finished: int
    timeout: _duration_pb2.Duration
    paused: bool
    retention: _duration_pb2.Duration
    groups: _containers.RepeatedScalarFieldContainer[str]
    max_running: int
    tenants: TenantSettings
    def __init__(self, lease: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., max_deliveries: _Optional[int] = ..., backoff: _Optional[_Union[_delivery_pb2.Backoff, _Mapping]] = ..., rate: _Optional[_Union[_delivery_pb2.Rate, _Mapping]] = ..., keep_finished: _Optional[int] = ..., timeout: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., paused: _Optional[bool] = ..., retention: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., groups: _Optional[_Iterable[str]] = ..., max_running: _Optional[int] = ..., tenants: _Optional[_Union[TenantSettings, _Mapping]] = ...) -> None: ...

class TenantSettings(_message.Message):
    __slots__ = ("concurrency", "rate", "weight", "paused", "paused_for", "reset")
    CONCURRENCY_FIELD_NUMBER: _ClassVar[int]
    RATE_FIELD_NUMBER: _ClassVar[int]
    WEIGHT_FIELD_NUMBER: _ClassVar[int]
    PAUSED_FIELD_NUMBER: _ClassVar[int]
    PAUSED_FOR_FIELD_NUMBER: _ClassVar[int]
    RESET_FIELD_NUMBER: _ClassVar[int]
    concurrency: int
    rate: _delivery_pb2.Rate
    weight: int
    paused: bool
    paused_for: _duration_pb2.Duration
    reset: bool
    def __init__(self, concurrency: _Optional[int] = ..., rate: _Optional[_Union[_delivery_pb2.Rate, _Mapping]] = ..., weight: _Optional[int] = ..., paused: _Optional[bool] = ..., paused_for: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., reset: _Optional[bool] = ...) -> None: ...

class TenantStatus(_message.Message):
    __slots__ = ("name", "waiting", "running", "dead", "oldest_wait", "settings")
    NAME_FIELD_NUMBER: _ClassVar[int]
    WAITING_FIELD_NUMBER: _ClassVar[int]
    RUNNING_FIELD_NUMBER: _ClassVar[int]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    OLDEST_WAIT_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    name: str
    waiting: int
    running: int
    dead: int
    oldest_wait: _duration_pb2.Duration
    settings: TenantSettings
    def __init__(self, name: _Optional[str] = ..., waiting: _Optional[int] = ..., running: _Optional[int] = ..., dead: _Optional[int] = ..., oldest_wait: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., settings: _Optional[_Union[TenantSettings, _Mapping]] = ...) -> None: ...

class JobCounts(_message.Message):
    __slots__ = ("delayed", "waiting", "running", "done", "dead", "schedules")
    DELAYED_FIELD_NUMBER: _ClassVar[int]
    WAITING_FIELD_NUMBER: _ClassVar[int]
    RUNNING_FIELD_NUMBER: _ClassVar[int]
    DONE_FIELD_NUMBER: _ClassVar[int]
    DEAD_FIELD_NUMBER: _ClassVar[int]
    SCHEDULES_FIELD_NUMBER: _ClassVar[int]
    delayed: int
    waiting: int
    running: int
    done: int
    dead: int
    schedules: int
    def __init__(self, delayed: _Optional[int] = ..., waiting: _Optional[int] = ..., running: _Optional[int] = ..., done: _Optional[int] = ..., dead: _Optional[int] = ..., schedules: _Optional[int] = ...) -> None: ...

class JobIds(_message.Message):
    __slots__ = ("count", "memory_bytes", "disk_bytes", "strings")
    COUNT_FIELD_NUMBER: _ClassVar[int]
    MEMORY_BYTES_FIELD_NUMBER: _ClassVar[int]
    DISK_BYTES_FIELD_NUMBER: _ClassVar[int]
    STRINGS_FIELD_NUMBER: _ClassVar[int]
    count: int
    memory_bytes: int
    disk_bytes: int
    strings: int
    def __init__(self, count: _Optional[int] = ..., memory_bytes: _Optional[int] = ..., disk_bytes: _Optional[int] = ..., strings: _Optional[int] = ...) -> None: ...
