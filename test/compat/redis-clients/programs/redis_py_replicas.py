"""Reads keys from replicas with redis-py: a key a line on its input, its value a line on its output.

    python3 redis_py_replicas.py HOST:PORT      redis-py must be on PYTHONPATH
"""

import sys

from redis.cluster import LoadBalancingStrategy, RedisCluster

host, port = sys.argv[1].rsplit(":", 1)
client = RedisCluster(
    host=host,
    port=int(port),
    decode_responses=True,
    load_balancing_strategy=LoadBalancingStrategy.ROUND_ROBIN_REPLICAS,
)
# Whole clusters are still counted and emptied at their leaders.
assert len(client.get_primaries()) == 3, client.get_nodes()
for line in sys.stdin:
    print(client.get(line.rstrip("\n")), flush=True)
