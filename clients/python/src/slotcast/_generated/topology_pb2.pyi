from google.protobuf.internal import containers as _containers
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Endpoint(_message.Message):
    __slots__ = ("node_id", "host", "port")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    HOST_FIELD_NUMBER: _ClassVar[int]
    PORT_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    host: str
    port: int
    def __init__(self, node_id: _Optional[str] = ..., host: _Optional[str] = ..., port: _Optional[int] = ...) -> None: ...

class SlotRange(_message.Message):
    __slots__ = ("first", "last")
    FIRST_FIELD_NUMBER: _ClassVar[int]
    LAST_FIELD_NUMBER: _ClassVar[int]
    first: int
    last: int
    def __init__(self, first: _Optional[int] = ..., last: _Optional[int] = ...) -> None: ...

class SlotMoved(_message.Message):
    __slots__ = ("slot", "config_epoch", "shard_id", "leader", "replicas", "range")
    SLOT_FIELD_NUMBER: _ClassVar[int]
    CONFIG_EPOCH_FIELD_NUMBER: _ClassVar[int]
    SHARD_ID_FIELD_NUMBER: _ClassVar[int]
    LEADER_FIELD_NUMBER: _ClassVar[int]
    REPLICAS_FIELD_NUMBER: _ClassVar[int]
    RANGE_FIELD_NUMBER: _ClassVar[int]
    slot: int
    config_epoch: int
    shard_id: int
    leader: Endpoint
    replicas: _containers.RepeatedCompositeFieldContainer[Endpoint]
    range: SlotRange
    def __init__(self, slot: _Optional[int] = ..., config_epoch: _Optional[int] = ..., shard_id: _Optional[int] = ..., leader: _Optional[_Union[Endpoint, _Mapping]] = ..., replicas: _Optional[_Iterable[_Union[Endpoint, _Mapping]]] = ..., range: _Optional[_Union[SlotRange, _Mapping]] = ...) -> None: ...

class Node(_message.Message):
    __slots__ = ("node_id", "grpc", "resp", "host_label")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    GRPC_FIELD_NUMBER: _ClassVar[int]
    RESP_FIELD_NUMBER: _ClassVar[int]
    HOST_LABEL_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    grpc: Endpoint
    resp: Endpoint
    host_label: str
    def __init__(self, node_id: _Optional[str] = ..., grpc: _Optional[_Union[Endpoint, _Mapping]] = ..., resp: _Optional[_Union[Endpoint, _Mapping]] = ..., host_label: _Optional[str] = ...) -> None: ...

class Shard(_message.Message):
    __slots__ = ("shard_id", "ranges", "replica_node_ids", "leader_node_id")
    SHARD_ID_FIELD_NUMBER: _ClassVar[int]
    RANGES_FIELD_NUMBER: _ClassVar[int]
    REPLICA_NODE_IDS_FIELD_NUMBER: _ClassVar[int]
    LEADER_NODE_ID_FIELD_NUMBER: _ClassVar[int]
    shard_id: int
    ranges: _containers.RepeatedCompositeFieldContainer[SlotRange]
    replica_node_ids: _containers.RepeatedScalarFieldContainer[str]
    leader_node_id: str
    def __init__(self, shard_id: _Optional[int] = ..., ranges: _Optional[_Iterable[_Union[SlotRange, _Mapping]]] = ..., replica_node_ids: _Optional[_Iterable[str]] = ..., leader_node_id: _Optional[str] = ...) -> None: ...

class Topology(_message.Message):
    __slots__ = ("cluster_id", "config_epoch", "nodes", "shards", "node_id", "cluster_version")
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    CONFIG_EPOCH_FIELD_NUMBER: _ClassVar[int]
    NODES_FIELD_NUMBER: _ClassVar[int]
    SHARDS_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_VERSION_FIELD_NUMBER: _ClassVar[int]
    cluster_id: str
    config_epoch: int
    nodes: _containers.RepeatedCompositeFieldContainer[Node]
    shards: _containers.RepeatedCompositeFieldContainer[Shard]
    node_id: str
    cluster_version: int
    def __init__(self, cluster_id: _Optional[str] = ..., config_epoch: _Optional[int] = ..., nodes: _Optional[_Iterable[_Union[Node, _Mapping]]] = ..., shards: _Optional[_Iterable[_Union[Shard, _Mapping]]] = ..., node_id: _Optional[str] = ..., cluster_version: _Optional[int] = ...) -> None: ...
