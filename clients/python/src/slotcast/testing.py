"""For the tests of an application: jobs for its handlers, and a real cluster."""

from ._testing.cluster import TestCluster, TestNode, start_cluster
from ._testing.jobs import AioTestJob, TestJob, aio_job, job
from ._testing.journal import Asked
from ._testing.program import ClusterError

__all__ = [
    "AioTestJob",
    "Asked",
    "ClusterError",
    "TestCluster",
    "TestJob",
    "TestNode",
    "aio_job",
    "job",
    "start_cluster",
]
