import datetime

from google.protobuf import duration_pb2 as _duration_pb2
from . import job_pb2 as _job_pb2
from . import reply_pb2 as _reply_pb2
from . import stream_pb2 as _stream_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class JobServiceWorkRequest(_message.Message):
    __slots__ = ("open", "running", "progress", "outcomes", "drain", "started", "done", "cells", "late")
    OPEN_FIELD_NUMBER: _ClassVar[int]
    RUNNING_FIELD_NUMBER: _ClassVar[int]
    PROGRESS_FIELD_NUMBER: _ClassVar[int]
    OUTCOMES_FIELD_NUMBER: _ClassVar[int]
    DRAIN_FIELD_NUMBER: _ClassVar[int]
    STARTED_FIELD_NUMBER: _ClassVar[int]
    DONE_FIELD_NUMBER: _ClassVar[int]
    CELLS_FIELD_NUMBER: _ClassVar[int]
    LATE_FIELD_NUMBER: _ClassVar[int]
    open: WorkOpen
    running: _containers.RepeatedScalarFieldContainer[str]
    progress: _containers.RepeatedCompositeFieldContainer[JobProgress]
    outcomes: _containers.RepeatedCompositeFieldContainer[JobOutcome]
    drain: bool
    started: _containers.RepeatedCompositeFieldContainer[JobStart]
    done: _containers.RepeatedCompositeFieldContainer[TokenSeries]
    cells: _containers.RepeatedCompositeFieldContainer[CellRequest]
    late: _containers.RepeatedCompositeFieldContainer[LateBranch]
    def __init__(self, open: _Optional[_Union[WorkOpen, _Mapping]] = ..., running: _Optional[_Iterable[str]] = ..., progress: _Optional[_Iterable[_Union[JobProgress, _Mapping]]] = ..., outcomes: _Optional[_Iterable[_Union[JobOutcome, _Mapping]]] = ..., drain: _Optional[bool] = ..., started: _Optional[_Iterable[_Union[JobStart, _Mapping]]] = ..., done: _Optional[_Iterable[_Union[TokenSeries, _Mapping]]] = ..., cells: _Optional[_Iterable[_Union[CellRequest, _Mapping]]] = ..., late: _Optional[_Iterable[_Union[LateBranch, _Mapping]]] = ...) -> None: ...

class WorkOpen(_message.Message):
    __slots__ = ("queues", "group", "worker", "concurrency", "settings", "held", "resumes", "keys", "partitions", "relocates", "reports_starts", "takes_series", "takes_full_series", "takes_cells", "takes_step_errors")
    QUEUES_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    WORKER_FIELD_NUMBER: _ClassVar[int]
    CONCURRENCY_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    HELD_FIELD_NUMBER: _ClassVar[int]
    RESUMES_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    RELOCATES_FIELD_NUMBER: _ClassVar[int]
    REPORTS_STARTS_FIELD_NUMBER: _ClassVar[int]
    TAKES_SERIES_FIELD_NUMBER: _ClassVar[int]
    TAKES_FULL_SERIES_FIELD_NUMBER: _ClassVar[int]
    TAKES_CELLS_FIELD_NUMBER: _ClassVar[int]
    TAKES_STEP_ERRORS_FIELD_NUMBER: _ClassVar[int]
    queues: _containers.RepeatedScalarFieldContainer[str]
    group: str
    worker: str
    concurrency: int
    settings: _job_pb2.QueueSettings
    held: _containers.RepeatedScalarFieldContainer[str]
    resumes: bool
    keys: _containers.RepeatedScalarFieldContainer[bytes]
    partitions: _containers.RepeatedScalarFieldContainer[int]
    relocates: bool
    reports_starts: bool
    takes_series: bool
    takes_full_series: bool
    takes_cells: bool
    takes_step_errors: bool
    def __init__(self, queues: _Optional[_Iterable[str]] = ..., group: _Optional[str] = ..., worker: _Optional[str] = ..., concurrency: _Optional[int] = ..., settings: _Optional[_Union[_job_pb2.QueueSettings, _Mapping]] = ..., held: _Optional[_Iterable[str]] = ..., resumes: _Optional[bool] = ..., keys: _Optional[_Iterable[bytes]] = ..., partitions: _Optional[_Iterable[int]] = ..., relocates: _Optional[bool] = ..., reports_starts: _Optional[bool] = ..., takes_series: _Optional[bool] = ..., takes_full_series: _Optional[bool] = ..., takes_cells: _Optional[bool] = ..., takes_step_errors: _Optional[bool] = ...) -> None: ...

class TokenSeries(_message.Message):
    __slots__ = ("pattern", "first", "count")
    PATTERN_FIELD_NUMBER: _ClassVar[int]
    FIRST_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    pattern: str
    first: int
    count: int
    def __init__(self, pattern: _Optional[str] = ..., first: _Optional[int] = ..., count: _Optional[int] = ...) -> None: ...

class JobStart(_message.Message):
    __slots__ = ("token", "elapsed")
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    ELAPSED_FIELD_NUMBER: _ClassVar[int]
    token: str
    elapsed: _duration_pb2.Duration
    def __init__(self, token: _Optional[str] = ..., elapsed: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class JobProgress(_message.Message):
    __slots__ = ("token", "value")
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    token: str
    value: bytes
    def __init__(self, token: _Optional[str] = ..., value: _Optional[bytes] = ...) -> None: ...

class JobOutcome(_message.Message):
    __slots__ = ("token", "done", "done_without_result", "failed", "rejected", "released", "parked", "failure", "rethrown", "recapped")
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    DONE_FIELD_NUMBER: _ClassVar[int]
    DONE_WITHOUT_RESULT_FIELD_NUMBER: _ClassVar[int]
    FAILED_FIELD_NUMBER: _ClassVar[int]
    REJECTED_FIELD_NUMBER: _ClassVar[int]
    RELEASED_FIELD_NUMBER: _ClassVar[int]
    PARKED_FIELD_NUMBER: _ClassVar[int]
    FAILURE_FIELD_NUMBER: _ClassVar[int]
    RETHROWN_FIELD_NUMBER: _ClassVar[int]
    RECAPPED_FIELD_NUMBER: _ClassVar[int]
    token: str
    done: bytes
    done_without_result: str
    failed: str
    rejected: str
    released: _duration_pb2.Duration
    parked: ParkedJob
    failure: _job_pb2.JobFailure
    rethrown: _containers.RepeatedScalarFieldContainer[str]
    recapped: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, token: _Optional[str] = ..., done: _Optional[bytes] = ..., done_without_result: _Optional[str] = ..., failed: _Optional[str] = ..., rejected: _Optional[str] = ..., released: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., parked: _Optional[_Union[ParkedJob, _Mapping]] = ..., failure: _Optional[_Union[_job_pb2.JobFailure, _Mapping]] = ..., rethrown: _Optional[_Iterable[str]] = ..., recapped: _Optional[_Iterable[str]] = ...) -> None: ...

class JobServiceWorkResponse(_message.Message):
    __slots__ = ("confirmed", "cancelled", "jobs", "ping", "ready", "warnings", "partitions", "confirmed_series", "cells", "serves_cells")
    CONFIRMED_FIELD_NUMBER: _ClassVar[int]
    CANCELLED_FIELD_NUMBER: _ClassVar[int]
    JOBS_FIELD_NUMBER: _ClassVar[int]
    PING_FIELD_NUMBER: _ClassVar[int]
    READY_FIELD_NUMBER: _ClassVar[int]
    WARNINGS_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    CONFIRMED_SERIES_FIELD_NUMBER: _ClassVar[int]
    CELLS_FIELD_NUMBER: _ClassVar[int]
    SERVES_CELLS_FIELD_NUMBER: _ClassVar[int]
    confirmed: _containers.RepeatedScalarFieldContainer[str]
    cancelled: _containers.RepeatedCompositeFieldContainer[JobCancellation]
    jobs: _containers.RepeatedCompositeFieldContainer[LeasedJob]
    ping: _duration_pb2.Duration
    ready: bool
    warnings: _containers.RepeatedScalarFieldContainer[str]
    partitions: _containers.RepeatedScalarFieldContainer[int]
    confirmed_series: _containers.RepeatedCompositeFieldContainer[TokenSeries]
    cells: _containers.RepeatedCompositeFieldContainer[CellAnswer]
    serves_cells: bool
    def __init__(self, confirmed: _Optional[_Iterable[str]] = ..., cancelled: _Optional[_Iterable[_Union[JobCancellation, _Mapping]]] = ..., jobs: _Optional[_Iterable[_Union[LeasedJob, _Mapping]]] = ..., ping: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., ready: _Optional[bool] = ..., warnings: _Optional[_Iterable[str]] = ..., partitions: _Optional[_Iterable[int]] = ..., confirmed_series: _Optional[_Iterable[_Union[TokenSeries, _Mapping]]] = ..., cells: _Optional[_Iterable[_Union[CellAnswer, _Mapping]]] = ..., serves_cells: _Optional[bool] = ...) -> None: ...

class LeasedJob(_message.Message):
    __slots__ = ("token", "queue", "entry", "id", "data", "delivery", "keep_result", "fields", "timeout", "series", "first", "tenant", "idempotency_key", "has_recap")
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    ENTRY_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    DATA_FIELD_NUMBER: _ClassVar[int]
    DELIVERY_FIELD_NUMBER: _ClassVar[int]
    KEEP_RESULT_FIELD_NUMBER: _ClassVar[int]
    FIELDS_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_FIELD_NUMBER: _ClassVar[int]
    SERIES_FIELD_NUMBER: _ClassVar[int]
    FIRST_FIELD_NUMBER: _ClassVar[int]
    TENANT_FIELD_NUMBER: _ClassVar[int]
    IDEMPOTENCY_KEY_FIELD_NUMBER: _ClassVar[int]
    HAS_RECAP_FIELD_NUMBER: _ClassVar[int]
    token: str
    queue: str
    entry: str
    id: str
    data: bytes
    delivery: int
    keep_result: bool
    fields: _containers.RepeatedCompositeFieldContainer[_stream_pb2.Field]
    timeout: _duration_pb2.Duration
    series: _stream_pb2.PackedFields
    first: int
    tenant: str
    idempotency_key: str
    has_recap: bool
    def __init__(self, token: _Optional[str] = ..., queue: _Optional[str] = ..., entry: _Optional[str] = ..., id: _Optional[str] = ..., data: _Optional[bytes] = ..., delivery: _Optional[int] = ..., keep_result: _Optional[bool] = ..., fields: _Optional[_Iterable[_Union[_stream_pb2.Field, _Mapping]]] = ..., timeout: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., series: _Optional[_Union[_stream_pb2.PackedFields, _Mapping]] = ..., first: _Optional[int] = ..., tenant: _Optional[str] = ..., idempotency_key: _Optional[str] = ..., has_recap: _Optional[bool] = ...) -> None: ...

class JobCancellation(_message.Message):
    __slots__ = ("token", "reason")
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    token: str
    reason: str
    def __init__(self, token: _Optional[str] = ..., reason: _Optional[str] = ...) -> None: ...

class CellRequest(_message.Message):
    __slots__ = ("token", "call", "name", "step", "result", "sleep", "signal", "children", "recap", "failed", "caught", "within", "previous", "recapped")
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    STEP_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    SLEEP_FIELD_NUMBER: _ClassVar[int]
    SIGNAL_FIELD_NUMBER: _ClassVar[int]
    CHILDREN_FIELD_NUMBER: _ClassVar[int]
    RECAP_FIELD_NUMBER: _ClassVar[int]
    FAILED_FIELD_NUMBER: _ClassVar[int]
    CAUGHT_FIELD_NUMBER: _ClassVar[int]
    WITHIN_FIELD_NUMBER: _ClassVar[int]
    PREVIOUS_FIELD_NUMBER: _ClassVar[int]
    RECAPPED_FIELD_NUMBER: _ClassVar[int]
    token: str
    call: int
    name: str
    step: bool
    result: bytes
    sleep: _duration_pb2.Duration
    signal: SignalWait
    children: NewChildren
    recap: bool
    failed: bool
    caught: _containers.RepeatedCompositeFieldContainer[CaughtError]
    within: _containers.RepeatedScalarFieldContainer[int]
    previous: str
    recapped: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, token: _Optional[str] = ..., call: _Optional[int] = ..., name: _Optional[str] = ..., step: _Optional[bool] = ..., result: _Optional[bytes] = ..., sleep: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., signal: _Optional[_Union[SignalWait, _Mapping]] = ..., children: _Optional[_Union[NewChildren, _Mapping]] = ..., recap: _Optional[bool] = ..., failed: _Optional[bool] = ..., caught: _Optional[_Iterable[_Union[CaughtError, _Mapping]]] = ..., within: _Optional[_Iterable[int]] = ..., previous: _Optional[str] = ..., recapped: _Optional[_Iterable[str]] = ...) -> None: ...

class CaughtError(_message.Message):
    __slots__ = ("name", "error", "previous")
    NAME_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    PREVIOUS_FIELD_NUMBER: _ClassVar[int]
    name: str
    error: bytes
    previous: str
    def __init__(self, name: _Optional[str] = ..., error: _Optional[bytes] = ..., previous: _Optional[str] = ...) -> None: ...

class LateBranch(_message.Message):
    __slots__ = ("token", "cell", "after")
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    CELL_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    token: str
    cell: str
    after: _duration_pb2.Duration
    def __init__(self, token: _Optional[str] = ..., cell: _Optional[str] = ..., after: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class SignalWait(_message.Message):
    __slots__ = ("timeout",)
    TIMEOUT_FIELD_NUMBER: _ClassVar[int]
    timeout: _duration_pb2.Duration
    def __init__(self, timeout: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class NewChildren(_message.Message):
    __slots__ = ("queue", "jobs", "timeout", "partitions", "remember")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    JOBS_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    REMEMBER_FIELD_NUMBER: _ClassVar[int]
    queue: str
    jobs: _containers.RepeatedCompositeFieldContainer[_job_pb2.NewJob]
    timeout: _duration_pb2.Duration
    partitions: int
    remember: _duration_pb2.Duration
    def __init__(self, queue: _Optional[str] = ..., jobs: _Optional[_Iterable[_Union[_job_pb2.NewJob, _Mapping]]] = ..., timeout: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., partitions: _Optional[int] = ..., remember: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class CellAnswer(_message.Message):
    __slots__ = ("token", "call", "value", "empty", "park", "children", "error", "thrown", "recap", "permanent", "ends_attempt")
    TOKEN_FIELD_NUMBER: _ClassVar[int]
    CALL_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    EMPTY_FIELD_NUMBER: _ClassVar[int]
    PARK_FIELD_NUMBER: _ClassVar[int]
    CHILDREN_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    THROWN_FIELD_NUMBER: _ClassVar[int]
    RECAP_FIELD_NUMBER: _ClassVar[int]
    PERMANENT_FIELD_NUMBER: _ClassVar[int]
    ENDS_ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    token: str
    call: int
    value: bytes
    empty: bool
    park: bool
    children: ChildOutcomes
    error: _reply_pb2.Error
    thrown: bytes
    recap: Recap
    permanent: bool
    ends_attempt: bool
    def __init__(self, token: _Optional[str] = ..., call: _Optional[int] = ..., value: _Optional[bytes] = ..., empty: _Optional[bool] = ..., park: _Optional[bool] = ..., children: _Optional[_Union[ChildOutcomes, _Mapping]] = ..., error: _Optional[_Union[_reply_pb2.Error, _Mapping]] = ..., thrown: _Optional[bytes] = ..., recap: _Optional[_Union[Recap, _Mapping]] = ..., permanent: _Optional[bool] = ..., ends_attempt: _Optional[bool] = ...) -> None: ...

class Recap(_message.Message):
    __slots__ = ("cells",)
    CELLS_FIELD_NUMBER: _ClassVar[int]
    cells: _containers.RepeatedCompositeFieldContainer[RecappedCell]
    def __init__(self, cells: _Optional[_Iterable[_Union[RecappedCell, _Mapping]]] = ...) -> None: ...

class RecappedCell(_message.Message):
    __slots__ = ("name", "kind", "after", "beside", "answer")
    NAME_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    AFTER_FIELD_NUMBER: _ClassVar[int]
    BESIDE_FIELD_NUMBER: _ClassVar[int]
    ANSWER_FIELD_NUMBER: _ClassVar[int]
    name: str
    kind: str
    after: str
    beside: bool
    answer: CellAnswer
    def __init__(self, name: _Optional[str] = ..., kind: _Optional[str] = ..., after: _Optional[str] = ..., beside: _Optional[bool] = ..., answer: _Optional[_Union[CellAnswer, _Mapping]] = ...) -> None: ...

class ChildOutcomes(_message.Message):
    __slots__ = ("first", "outcomes", "more", "failure")
    FIRST_FIELD_NUMBER: _ClassVar[int]
    OUTCOMES_FIELD_NUMBER: _ClassVar[int]
    MORE_FIELD_NUMBER: _ClassVar[int]
    FAILURE_FIELD_NUMBER: _ClassVar[int]
    first: int
    outcomes: _containers.RepeatedCompositeFieldContainer[ChildOutcome]
    more: bool
    failure: str
    def __init__(self, first: _Optional[int] = ..., outcomes: _Optional[_Iterable[_Union[ChildOutcome, _Mapping]]] = ..., more: _Optional[bool] = ..., failure: _Optional[str] = ...) -> None: ...

class ChildOutcome(_message.Message):
    __slots__ = ("state", "result", "error", "id")
    STATE_FIELD_NUMBER: _ClassVar[int]
    RESULT_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    state: str
    result: bytes
    error: str
    id: str
    def __init__(self, state: _Optional[str] = ..., result: _Optional[bytes] = ..., error: _Optional[str] = ..., id: _Optional[str] = ...) -> None: ...

class ParkedJob(_message.Message):
    __slots__ = ("cells", "caught", "runs_again")
    CELLS_FIELD_NUMBER: _ClassVar[int]
    CAUGHT_FIELD_NUMBER: _ClassVar[int]
    RUNS_AGAIN_FIELD_NUMBER: _ClassVar[int]
    cells: _containers.RepeatedScalarFieldContainer[str]
    caught: _containers.RepeatedCompositeFieldContainer[CaughtError]
    runs_again: bool
    def __init__(self, cells: _Optional[_Iterable[str]] = ..., caught: _Optional[_Iterable[_Union[CaughtError, _Mapping]]] = ..., runs_again: _Optional[bool] = ...) -> None: ...
