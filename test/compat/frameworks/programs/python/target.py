"""The server that a program connects to, as `environmentOf` in targets.ts describes it."""

import os

import redis

MODE = os.environ["FLOW_MODE"]
MASTER = os.environ["FLOW_MASTER"]
DATABASE = int(os.environ["FLOW_DATABASE"])
PREFIX = os.environ["FLOW_PREFIX"]
ADDRESSES = [
    (host, int(port))
    for host, port in (address.split(":") for address in os.environ["FLOW_ADDRESSES"].split(","))
]
HOST, PORT = ADDRESSES[0]
URL = f"redis://{HOST}:{PORT}/{DATABASE}"


def connect(timeout=600, **options):
    """A client of redis-py for the mode. `timeout` is in seconds: the usual 5 are too few on a busy machine."""
    options["socket_timeout"] = timeout
    if MODE == "sentinel":
        sentinel = redis.Sentinel(ADDRESSES, sentinel_kwargs={"socket_timeout": timeout})
        return sentinel.master_for(MASTER, db=DATABASE, **options)
    if MODE == "cluster":
        return redis.RedisCluster(HOST, PORT, **options)
    return redis.Redis(HOST, PORT, DATABASE, **options)


def celery_settings(**transport):
    """Celery's settings for its broker and its results. `transport` has further options of the broker."""
    shared = {"global_keyprefix": f"{PREFIX}:"}
    url = URL
    if MODE == "sentinel":
        url = ";".join(f"sentinel://{host}:{port}/{DATABASE}" for host, port in ADDRESSES)
        shared["master_name"] = MASTER
    return {
        "broker_url": url,
        "broker_transport_options": {**shared, **transport},
        "result_backend": url,
        "result_backend_transport_options": shared,
    }
