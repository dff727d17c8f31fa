import datetime

from google.protobuf import duration_pb2 as _duration_pb2
from google.protobuf import timestamp_pb2 as _timestamp_pb2
from . import job_pb2 as _job_pb2
from . import producer_pb2 as _producer_pb2
from . import reply_pb2 as _reply_pb2
from . import work_pb2 as _work_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class JobServiceAddRequest(_message.Message):
    __slots__ = ("queue", "jobs", "remember", "producer", "partitions", "was_partitioned", "use_table")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    JOBS_FIELD_NUMBER: _ClassVar[int]
    REMEMBER_FIELD_NUMBER: _ClassVar[int]
    PRODUCER_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    WAS_PARTITIONED_FIELD_NUMBER: _ClassVar[int]
    USE_TABLE_FIELD_NUMBER: _ClassVar[int]
    queue: str
    jobs: _containers.RepeatedCompositeFieldContainer[_job_pb2.NewJob]
    remember: _duration_pb2.Duration
    producer: _producer_pb2.Producer
    partitions: int
    was_partitioned: bool
    use_table: bool
    def __init__(self, queue: _Optional[str] = ..., jobs: _Optional[_Iterable[_Union[_job_pb2.NewJob, _Mapping]]] = ..., remember: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., producer: _Optional[_Union[_producer_pb2.Producer, _Mapping]] = ..., partitions: _Optional[int] = ..., was_partitioned: _Optional[bool] = ..., use_table: _Optional[bool] = ...) -> None: ...

class JobServiceAddResponse(_message.Message):
    __slots__ = ("jobs",)
    JOBS_FIELD_NUMBER: _ClassVar[int]
    jobs: _containers.RepeatedCompositeFieldContainer[AddedJob]
    def __init__(self, jobs: _Optional[_Iterable[_Union[AddedJob, _Mapping]]] = ...) -> None: ...

class AddedJob(_message.Message):
    __slots__ = ("entry", "duplicate", "error", "replaced")
    ENTRY_FIELD_NUMBER: _ClassVar[int]
    DUPLICATE_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    REPLACED_FIELD_NUMBER: _ClassVar[int]
    entry: str
    duplicate: bool
    error: _reply_pb2.Error
    replaced: bool
    def __init__(self, entry: _Optional[str] = ..., duplicate: _Optional[bool] = ..., error: _Optional[_Union[_reply_pb2.Error, _Mapping]] = ..., replaced: _Optional[bool] = ...) -> None: ...

class JobServiceGetRequest(_message.Message):
    __slots__ = ("queue", "job", "group")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    JOB_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    queue: str
    job: _job_pb2.JobSelector
    group: str
    def __init__(self, queue: _Optional[str] = ..., job: _Optional[_Union[_job_pb2.JobSelector, _Mapping]] = ..., group: _Optional[str] = ...) -> None: ...

class JobServiceGetResponse(_message.Message):
    __slots__ = ("job",)
    JOB_FIELD_NUMBER: _ClassVar[int]
    job: _job_pb2.Job
    def __init__(self, job: _Optional[_Union[_job_pb2.Job, _Mapping]] = ...) -> None: ...

class JobServiceWaitRequest(_message.Message):
    __slots__ = ("queue", "id", "timeout", "tenant")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_FIELD_NUMBER: _ClassVar[int]
    TENANT_FIELD_NUMBER: _ClassVar[int]
    queue: str
    id: str
    timeout: _duration_pb2.Duration
    tenant: str
    def __init__(self, queue: _Optional[str] = ..., id: _Optional[str] = ..., timeout: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ..., tenant: _Optional[str] = ...) -> None: ...

class JobServiceWaitResponse(_message.Message):
    __slots__ = ("job",)
    JOB_FIELD_NUMBER: _ClassVar[int]
    job: _job_pb2.Job
    def __init__(self, job: _Optional[_Union[_job_pb2.Job, _Mapping]] = ...) -> None: ...

class JobServiceListRequest(_message.Message):
    __slots__ = ("queue", "state", "schedules", "page_size", "page_token", "allow_partial", "group", "newest_first", "filter")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    SCHEDULES_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    ALLOW_PARTIAL_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    NEWEST_FIRST_FIELD_NUMBER: _ClassVar[int]
    FILTER_FIELD_NUMBER: _ClassVar[int]
    queue: str
    state: _job_pb2.JobState
    schedules: bool
    page_size: int
    page_token: str
    allow_partial: bool
    group: str
    newest_first: bool
    filter: _job_pb2.JobFilter
    def __init__(self, queue: _Optional[str] = ..., state: _Optional[_Union[_job_pb2.JobState, str]] = ..., schedules: _Optional[bool] = ..., page_size: _Optional[int] = ..., page_token: _Optional[str] = ..., allow_partial: _Optional[bool] = ..., group: _Optional[str] = ..., newest_first: _Optional[bool] = ..., filter: _Optional[_Union[_job_pb2.JobFilter, _Mapping]] = ...) -> None: ...

class JobServiceListResponse(_message.Message):
    __slots__ = ("jobs", "next_page_token", "missing")
    JOBS_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    MISSING_FIELD_NUMBER: _ClassVar[int]
    jobs: _containers.RepeatedCompositeFieldContainer[_job_pb2.Job]
    next_page_token: str
    missing: _containers.RepeatedCompositeFieldContainer[MissingPartition]
    def __init__(self, jobs: _Optional[_Iterable[_Union[_job_pb2.Job, _Mapping]]] = ..., next_page_token: _Optional[str] = ..., missing: _Optional[_Iterable[_Union[MissingPartition, _Mapping]]] = ...) -> None: ...

class MissingPartition(_message.Message):
    __slots__ = ("index", "shard")
    INDEX_FIELD_NUMBER: _ClassVar[int]
    SHARD_FIELD_NUMBER: _ClassVar[int]
    index: int
    shard: int
    def __init__(self, index: _Optional[int] = ..., shard: _Optional[int] = ...) -> None: ...

class JobServiceRetryRequest(_message.Message):
    __slots__ = ("queue", "job", "group")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    JOB_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    queue: str
    job: _job_pb2.JobSelector
    group: str
    def __init__(self, queue: _Optional[str] = ..., job: _Optional[_Union[_job_pb2.JobSelector, _Mapping]] = ..., group: _Optional[str] = ...) -> None: ...

class JobServiceRetryResponse(_message.Message):
    __slots__ = ("retried",)
    RETRIED_FIELD_NUMBER: _ClassVar[int]
    retried: bool
    def __init__(self, retried: _Optional[bool] = ...) -> None: ...

class JobServiceRemoveRequest(_message.Message):
    __slots__ = ("queue", "job", "before_arrival", "group", "add_time")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    JOB_FIELD_NUMBER: _ClassVar[int]
    BEFORE_ARRIVAL_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    ADD_TIME_FIELD_NUMBER: _ClassVar[int]
    queue: str
    job: _job_pb2.JobSelector
    before_arrival: bool
    group: str
    add_time: _timestamp_pb2.Timestamp
    def __init__(self, queue: _Optional[str] = ..., job: _Optional[_Union[_job_pb2.JobSelector, _Mapping]] = ..., before_arrival: _Optional[bool] = ..., group: _Optional[str] = ..., add_time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ...) -> None: ...

class JobServiceRemoveResponse(_message.Message):
    __slots__ = ("removed",)
    REMOVED_FIELD_NUMBER: _ClassVar[int]
    removed: bool
    def __init__(self, removed: _Optional[bool] = ...) -> None: ...

class JobServiceSignalRequest(_message.Message):
    __slots__ = ("queue", "job", "name", "value", "add_time")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    JOB_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    ADD_TIME_FIELD_NUMBER: _ClassVar[int]
    queue: str
    job: _job_pb2.JobSelector
    name: str
    value: bytes
    add_time: _timestamp_pb2.Timestamp
    def __init__(self, queue: _Optional[str] = ..., job: _Optional[_Union[_job_pb2.JobSelector, _Mapping]] = ..., name: _Optional[str] = ..., value: _Optional[bytes] = ..., add_time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ...) -> None: ...

class JobServiceSignalResponse(_message.Message):
    __slots__ = ("outcome",)
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    outcome: str
    def __init__(self, outcome: _Optional[str] = ...) -> None: ...

class JobServiceConfigureRequest(_message.Message):
    __slots__ = ("queue", "settings", "partitions")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    queue: str
    settings: _job_pb2.QueueSettings
    partitions: int
    def __init__(self, queue: _Optional[str] = ..., settings: _Optional[_Union[_job_pb2.QueueSettings, _Mapping]] = ..., partitions: _Optional[int] = ...) -> None: ...

class JobServiceConfigureResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class JobServiceConfigureTenantRequest(_message.Message):
    __slots__ = ("queue", "tenant", "settings", "partitions")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    TENANT_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    queue: str
    tenant: str
    settings: _job_pb2.TenantSettings
    partitions: int
    def __init__(self, queue: _Optional[str] = ..., tenant: _Optional[str] = ..., settings: _Optional[_Union[_job_pb2.TenantSettings, _Mapping]] = ..., partitions: _Optional[int] = ...) -> None: ...

class JobServiceConfigureTenantResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class JobServiceListTenantsRequest(_message.Message):
    __slots__ = ("queue", "page_size", "page_token", "group")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    queue: str
    page_size: int
    page_token: str
    group: str
    def __init__(self, queue: _Optional[str] = ..., page_size: _Optional[int] = ..., page_token: _Optional[str] = ..., group: _Optional[str] = ...) -> None: ...

class JobServiceListTenantsResponse(_message.Message):
    __slots__ = ("tenants", "next_page_token", "incomplete")
    TENANTS_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    INCOMPLETE_FIELD_NUMBER: _ClassVar[int]
    tenants: _containers.RepeatedCompositeFieldContainer[_job_pb2.TenantStatus]
    next_page_token: str
    incomplete: bool
    def __init__(self, tenants: _Optional[_Iterable[_Union[_job_pb2.TenantStatus, _Mapping]]] = ..., next_page_token: _Optional[str] = ..., incomplete: _Optional[bool] = ...) -> None: ...

class JobServiceRetryMatchingRequest(_message.Message):
    __slots__ = ("queue", "state", "filter", "group", "page_token")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    FILTER_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    queue: str
    state: _job_pb2.JobState
    filter: _job_pb2.JobFilter
    group: str
    page_token: str
    def __init__(self, queue: _Optional[str] = ..., state: _Optional[_Union[_job_pb2.JobState, str]] = ..., filter: _Optional[_Union[_job_pb2.JobFilter, _Mapping]] = ..., group: _Optional[str] = ..., page_token: _Optional[str] = ...) -> None: ...

class JobServiceRetryMatchingResponse(_message.Message):
    __slots__ = ("count", "next_page_token", "superseded")
    COUNT_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    SUPERSEDED_FIELD_NUMBER: _ClassVar[int]
    count: int
    next_page_token: str
    superseded: int
    def __init__(self, count: _Optional[int] = ..., next_page_token: _Optional[str] = ..., superseded: _Optional[int] = ...) -> None: ...

class JobServiceRemoveMatchingRequest(_message.Message):
    __slots__ = ("queue", "state", "filter", "group", "page_token")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    FILTER_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    queue: str
    state: _job_pb2.JobState
    filter: _job_pb2.JobFilter
    group: str
    page_token: str
    def __init__(self, queue: _Optional[str] = ..., state: _Optional[_Union[_job_pb2.JobState, str]] = ..., filter: _Optional[_Union[_job_pb2.JobFilter, _Mapping]] = ..., group: _Optional[str] = ..., page_token: _Optional[str] = ...) -> None: ...

class JobServiceRemoveMatchingResponse(_message.Message):
    __slots__ = ("count", "next_page_token")
    COUNT_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    count: int
    next_page_token: str
    def __init__(self, count: _Optional[int] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class JobServiceDescribeRequest(_message.Message):
    __slots__ = ("queue", "allow_partial")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    ALLOW_PARTIAL_FIELD_NUMBER: _ClassVar[int]
    queue: str
    allow_partial: bool
    def __init__(self, queue: _Optional[str] = ..., allow_partial: _Optional[bool] = ...) -> None: ...

class JobServiceDescribeResponse(_message.Message):
    __slots__ = ("settings", "counts", "partitions", "dead_of_groups", "ids")
    class DeadOfGroupsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: int
        def __init__(self, key: _Optional[str] = ..., value: _Optional[int] = ...) -> None: ...
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    COUNTS_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    DEAD_OF_GROUPS_FIELD_NUMBER: _ClassVar[int]
    IDS_FIELD_NUMBER: _ClassVar[int]
    settings: _job_pb2.QueueSettings
    counts: _job_pb2.JobCounts
    partitions: _containers.RepeatedCompositeFieldContainer[QueuePartition]
    dead_of_groups: _containers.ScalarMap[str, int]
    ids: _job_pb2.JobIds
    def __init__(self, settings: _Optional[_Union[_job_pb2.QueueSettings, _Mapping]] = ..., counts: _Optional[_Union[_job_pb2.JobCounts, _Mapping]] = ..., partitions: _Optional[_Iterable[_Union[QueuePartition, _Mapping]]] = ..., dead_of_groups: _Optional[_Mapping[str, int]] = ..., ids: _Optional[_Union[_job_pb2.JobIds, _Mapping]] = ...) -> None: ...

class QueuePartition(_message.Message):
    __slots__ = ("key", "counts", "error")
    KEY_FIELD_NUMBER: _ClassVar[int]
    COUNTS_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    key: str
    counts: _job_pb2.JobCounts
    error: str
    def __init__(self, key: _Optional[str] = ..., counts: _Optional[_Union[_job_pb2.JobCounts, _Mapping]] = ..., error: _Optional[str] = ...) -> None: ...

class JobServiceLocateRequest(_message.Message):
    __slots__ = ("queue", "partitions", "missing")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    MISSING_FIELD_NUMBER: _ClassVar[int]
    queue: str
    partitions: int
    missing: str
    def __init__(self, queue: _Optional[str] = ..., partitions: _Optional[int] = ..., missing: _Optional[str] = ...) -> None: ...

class JobServiceLocateResponse(_message.Message):
    __slots__ = ("keys",)
    KEYS_FIELD_NUMBER: _ClassVar[int]
    keys: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, keys: _Optional[_Iterable[str]] = ...) -> None: ...

class JobServiceRedriveRequest(_message.Message):
    __slots__ = ("queue", "group", "count", "page_token")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    queue: str
    group: str
    count: int
    page_token: str
    def __init__(self, queue: _Optional[str] = ..., group: _Optional[str] = ..., count: _Optional[int] = ..., page_token: _Optional[str] = ...) -> None: ...

class JobServiceRedriveResponse(_message.Message):
    __slots__ = ("count", "next_page_token", "superseded")
    COUNT_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    SUPERSEDED_FIELD_NUMBER: _ClassVar[int]
    count: int
    next_page_token: str
    superseded: int
    def __init__(self, count: _Optional[int] = ..., next_page_token: _Optional[str] = ..., superseded: _Optional[int] = ...) -> None: ...

class JobServiceSeekRequest(_message.Message):
    __slots__ = ("queue", "group", "time")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    TIME_FIELD_NUMBER: _ClassVar[int]
    queue: str
    group: str
    time: _timestamp_pb2.Timestamp
    def __init__(self, queue: _Optional[str] = ..., group: _Optional[str] = ..., time: _Optional[_Union[datetime.datetime, _timestamp_pb2.Timestamp, _Mapping]] = ...) -> None: ...

class JobServiceSeekResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class JobServiceShortenRequest(_message.Message):
    __slots__ = ("queue", "remember")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    REMEMBER_FIELD_NUMBER: _ClassVar[int]
    queue: str
    remember: _duration_pb2.Duration
    def __init__(self, queue: _Optional[str] = ..., remember: _Optional[_Union[datetime.timedelta, _duration_pb2.Duration, _Mapping]] = ...) -> None: ...

class JobServiceShortenResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class JobServiceDeleteRequest(_message.Message):
    __slots__ = ("queue", "group", "partitions")
    QUEUE_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    queue: str
    group: str
    partitions: int
    def __init__(self, queue: _Optional[str] = ..., group: _Optional[str] = ..., partitions: _Optional[int] = ...) -> None: ...

class JobServiceDeleteResponse(_message.Message):
    __slots__ = ("deleted",)
    DELETED_FIELD_NUMBER: _ClassVar[int]
    deleted: bool
    def __init__(self, deleted: _Optional[bool] = ...) -> None: ...
