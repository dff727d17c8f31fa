"""Calls PeerService of a node with grpcio and generated stubs, and prints the answers as JSON.

    /usr/bin/python3 peer.py STUBS HOST:PORT
"""

import json
import sys

import grpc

sys.path.insert(0, sys.argv[1])
from slotcast.peer.v1 import peer_pb2, peer_pb2_grpc  # noqa: E402

with grpc.insecure_channel(sys.argv[2]) as channel:
    stub = peer_pb2_grpc.PeerServiceStub(channel)
    hello = peer_pb2.Hello(protocol=1, cluster="test", fingerprint="f", node=2)
    seen = []
    for frame in stub.Receive(peer_pb2.Opening(hello=hello, to=1), timeout=60):
        kind = frame.WhichOneof("content")
        entries = [e for message in frame.envelope.messages for e in message.entries]
        seen.append([kind, frame.welcome.node, [len(entry.data) for entry in entries]])
        if kind == "welcome":
            print("welcomed", flush=True)
        if kind == "envelope":
            at = peer_pb2.Address(host="new", port=1)
            request = peer_pb2.JoinRequest(token="t", resp=at, grpc=at, peer=at, admin=at)
            seen.append(json.loads(stub.Join(request, timeout=60).answer))
            print("answered", flush=True)
    print(json.dumps(seen))
