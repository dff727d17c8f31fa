"""Addresses that cannot be reached or that change, and proxies."""

import asyncio
import socket
import ssl
import subprocess
from pathlib import Path
from typing import Any

import pytest
from support import fake_node, redirect, soon

import slotcast
from slotcast import _cluster, _dispatcher, _process, _reach, aio


async def test_an_unreachable_leader_is_named_with_the_setting(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(_reach, "WARN_AFTER", 0)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        async with fake_node() as node:
            node.outcomes = [redirect(address)] * 1000
            client = await aio.connect(node.address, deadline=1)
            with pytest.raises(slotcast.DeadlineError, match=f"{address}.*node.grpc.advertise"):
                await client.command("INCR", "key")
            await soon(lambda: address in caplog.text)
            assert caplog.text.count("cannot reach") == 1
            await client.close()


async def test_a_call_leaves_a_dial_that_hangs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_dispatcher, "PATIENCE", 60)
    monkeypatch.setattr(_cluster, "_OPTIONS", ())
    with socket.create_server(("127.0.0.1", 0)) as mute:
        async with fake_node() as node:
            node.outcomes = [redirect(f"127.0.0.1:{mute.getsockname()[1]}")]
            async with aio.connect(node.address) as client:
                assert await client.command("INCR", "key") == 1


async def test_a_dial_that_hangs_does_not_hide_a_node_that_is_back() -> None:
    async with fake_node() as node:
        port = int(node.address.split(":")[1])
        client = await aio.connect(node.address)
    with socket.create_server(("127.0.0.1", port)) as mute:
        write = asyncio.create_task(client.command("INCR", "key"))
        mute.settimeout(10)
        dial, _ = await asyncio.to_thread(mute.accept)
    with dial:
        async with fake_node("127.0.0.1", port):
            assert await write == 1
    await client.close()


async def test_a_proxy_is_not_asked_for_this_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.socket() as proxy:
        proxy.bind(("127.0.0.1", 0))
        monkeypatch.setenv("https_proxy", f"http://127.0.0.1:{proxy.getsockname()[1]}")
        monkeypatch.delenv("no_proxy", raising=False)
        async with fake_node() as node:
            client = await aio.connect(node.address)
            assert await client.command("INCR", "key") == 1
            await client.close()
        assert "no_proxy" in _reach.proxy_note("node-1:7101")


class NameServer(asyncio.DatagramProtocol):
    """Every name has the one IPv4 address `host`."""

    host = "127.0.0.2"

    def connection_made(self, transport: Any) -> None:
        self.transport = transport

    def datagram_received(self, query: bytes, sender: Any) -> None:
        question = query[12 : query.index(0, 12) + 5]
        count = int(question[-3] == 1)
        record = bytes.fromhex("c00c 0001 0001 00000000 0004") + socket.inet_aton(self.host)
        head = query[:2] + bytes.fromhex(f"8180 0001 000{count} 0000 0000")
        self.transport.sendto(head + question + record * count, sender)


async def test_a_new_ip_address_is_found_within_the_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    udp, names = await asyncio.get_running_loop().create_datagram_endpoint(NameServer, ("127.0.0.1", 0))
    resolver, dial = f"dns://127.0.0.1:{udp.get_extra_info('sockname')[1]}/", _process.channel_opener()
    monkeypatch.setattr(_process, "channel_opener", lambda: lambda address, *more: dial(resolver + address, *more))
    monkeypatch.setenv("no_proxy", "node.test")
    async with fake_node(names.host) as node:
        port = int(node.address.split(":")[1])
        client = await aio.connect(f"node.test:{port}")
        assert await client.command("GET", "key") == 1
    names.host = "127.0.0.3"
    async with fake_node(names.host, port):
        assert await client.command("GET", "key") == 1
    await client.close()
    udp.close()


@pytest.mark.parametrize(
    ("host", "sent"), [("127.0.0.1", None), ("[::ffff:127.0.0.1]", None), ("node.test.", "node.test")]
)
async def test_the_tls_handshake_names_no_address_and_no_final_dot(
    host: str, sent: str | None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cert, key, names = tmp_path / "cert.pem", tmp_path / "key.pem", list[str | None]()
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other -days 1"
    subprocess.run([*request.split(), "-keyout", key, "-out", cert], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(cert, key)
    context.set_alpn_protocols(["h2"])
    context.sni_callback = lambda _, name, __: names.append(name)
    async with await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", ssl=context) as server:
        udp, resolver = await asyncio.get_running_loop().create_datagram_endpoint(NameServer, ("127.0.0.1", 0))
        resolver.host, dial = "127.0.0.1", _process.channel_opener()
        scheme = f"dns://127.0.0.1:{udp.get_extra_info('sockname')[1]}/"
        monkeypatch.setattr(_process, "channel_opener", lambda: lambda address, *more: dial(scheme + address, *more))
        monkeypatch.setattr(_cluster, "may_use_proxy", lambda address: False)
        address = f"{host}:{server.sockets[0].getsockname()[1]}"
        with pytest.raises(slotcast.ConnectError, match=r"(?i)verif|not in peer certificate"):
            await aio.connect(address, tls=slotcast.Tls(ca=cert), connect_timeout=1)
        udp.close()
    assert set(names) == {sent}
