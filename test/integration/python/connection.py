"""What one grpcio channel may do to its connection without harm to its other calls.

    /usr/bin/python3 connection.py HOST:PORT SLOW_HOST:PORT CALLS

The second address leads to the same node over a slow link. Prints what happened as a JSON object.
"""

import collections
import json
import sys

import grpc

EXECUTE = "/slotcast.v1.CommandService/Execute"
LARGE_BYTES = 6_000_000


def request(*words):
    """An ExecuteRequest, which has its arguments in field 1."""
    message = bytearray()
    for word in words:
        data = word if isinstance(word, bytes) else word.encode()
        message.append(0x0A)
        length = len(data)
        while length >= 0x80:
            message.append(length & 0x7F | 0x80)
            length >>= 7
        message.append(length)
        message += data
    return bytes(message)


def codes(calls):
    return collections.Counter(call.code().name for call in calls)


def main(address, slow_address, count):
    execute = grpc.insecure_channel(address).unary_unary(EXECUTE)
    seen = {}
    bystander = execute.future(request("BLPOP", "bystander", "0"))
    wait = request("BLPOP", "empty", "0")

    calls = [execute.future(wait) for _ in range(count)]
    execute(request("PING"))
    for call in calls:
        call.cancel()
    seen["cancelled"] = codes(calls)
    seen["expired"] = codes([execute.future(wait, timeout=1) for _ in range(count)])

    name = "\u8ba2" * 1000
    group = execute.future(request("XREADGROUP", "GROUP", "g", "c", "STREAMS", name, ">"))
    script = execute.future(request("EVAL", "return redis.error_reply('NOGROUP ' .. ARGV[1])", "0", name))
    seen["long_errors"] = codes([group, script])

    execute(request("LPUSH", "bystander", "x"))
    seen["bystander"] = codes([bystander])

    execute(request("SET", "large", bytes(LARGE_BYTES)))
    options = [
        ("grpc.max_receive_message_length", -1),
        ("grpc.http2.lookahead_bytes", 16 << 20),
        ("grpc.http2.bdp_probe", 0),
    ]
    slowly = grpc.insecure_channel(slow_address, options).unary_unary(EXECUTE)
    seen["large_reply"] = codes([slowly.future(request("GET", "large"))])
    print(json.dumps(seen))


main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
