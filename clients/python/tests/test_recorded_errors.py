"""The recorded error of a step takes the same branch as the first time, or is refused."""

import dataclasses
import errno
import http
import importlib
import json
import subprocess
import sys
import urllib.error
from datetime import UTC, datetime
from decimal import Decimal
from email.message import Message
from ipaddress import ip_address
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

import slotcast
from slotcast._classes import ErrorClasses, NoSuchClass
from slotcast._errors import verdict_of
from slotcast._recorded_error import read_error, write_error


class Declined(Exception):
    def __init__(self, *, code: int, detail: object = None) -> None:
        super().__init__(f"declined with {code}")
        self.code, self.detail = code, detail


class Slotted(Exception):
    __slots__ = ("amount", "note")

    def __new__(cls, amount: Decimal) -> Any:
        return super().__new__(cls)

    def __init__(self, amount: Decimal) -> None:
        self.amount, self.note = amount, None


@dataclasses.dataclass(frozen=True)
class Frozen(Exception):
    order: int


def again(error: BaseException, function: object = None) -> Any:
    written = write_error(error, {})
    assert len(written) <= 2**16
    return read_error(json.loads(written), ErrorClasses(function))


@pytest.mark.parametrize(
    ("error", "fields"),
    [
        (Declined(code=402, detail={1: (b"\xff", {2.5}), "at": datetime.now(UTC)}), "code detail"),
        (Declined(code=http.HTTPStatus.GONE, detail=[Path("a"), float("inf"), 2**70, "\ud800"]), "code detail"),
        (Slotted(Decimal("0.10")), "amount note"),
        (Frozen(7), "order"),
        (OSError(errno.ENOENT, "no such file", "a.txt"), "errno strerror filename filename2"),
        (ConnectionResetError(errno.ECONNRESET, "reset"), "errno strerror filename"),
        (KeyError("ann"), ""),
        (UnicodeDecodeError("utf-8", b"\xff", 0, 1, "invalid"), "encoding object start end reason"),
        (json.JSONDecodeError("bad", "{\n}", 2), "msg pos lineno"),
        (subprocess.CalledProcessError(3, ["ls"], b"out"), "returncode cmd stdout"),
        (urllib.error.HTTPError("http://a", 404, "Not Found", Message(), None), "code reason"),
        (slotcast.ReplyError("TRYAGAIN now", reason="QUOTA"), "code reason"),
        (slotcast.ChildrenFailed("1 failed", [slotcast.ChildOutcome(state="dead", error="no")]), "outcomes"),
        (slotcast.RetryLater(90), "_delay_ms"),
    ],
    ids=lambda value: type(value).__name__,
)
def test_an_error_keeps_its_class_its_message_and_its_fields(error: Exception, fields: str) -> None:
    made = again(error)
    assert (type(made), str(made), made.args) == (type(error), str(error), error.args)
    for name in fields.split():
        assert (type(value := getattr(made, name)), value) == (type(own := getattr(error, name)), own)
    assert type(verdict_of(made)) is type(verdict_of(error))


def test_a_large_group_keeps_each_class_and_its_cause() -> None:
    members = [*(ValueError("x" * 100_000) for _ in range(1000)), ExceptionGroup("inner", [Declined(code=1)])]
    (group := ExceptionGroup("outer", members)).__cause__ = KeyError("why")
    group.__cause__.__cause__ = group
    made = again(group)
    assert made.subgroup(Declined).exceptions[0].exceptions[0].code == 1
    assert str(made.subgroup(ValueError).exceptions[0]).startswith("xxx")
    assert (str(made), repr(made.__cause__)) == (str(group), "KeyError('why')")


def test_an_error_of_pydantic_keeps_its_lines() -> None:
    pydantic = importlib.import_module("pydantic")
    with pytest.raises(pydantic.ValidationError) as raised:
        pydantic.create_model("Mail", size=(int, ...))(size="large")
    made = again(raised.value)
    assert isinstance(made, pydantic.ValidationError)
    assert [(line["type"], line["loc"], line["input"]) for line in made.errors()] == [
        ("int_parsing", ("size",), "large")
    ]


def test_a_field_that_is_no_plain_data_keeps_its_numbers_and_refuses_any_other_use() -> None:
    error = Declined(code=1, detail=SimpleNamespace(status_code=429, token="secret"))
    assert b"secret" not in write_error(error, {})
    detail = again(error).detail
    assert detail.status_code == 429
    for use in (lambda: detail.token, lambda: bool(detail), lambda: detail == 1, lambda: getattr(detail, "a", None)):
        with pytest.raises(slotcast.UnrecoverableError, match=r"Declined\.detail is not recorded"):
            use()


def test_a_local_class_is_that_of_the_current_run() -> None:
    def run() -> tuple[type[Exception], Any]:
        class Local(Exception):
            pass

        def function() -> None:
            class Inner(Local):
                pass

            raise Inner("a")

        return Local, function

    runs = [run() for _ in range(3)]
    with pytest.raises(runs[0][0]) as raised:
        runs[0][1]()
    for kind, function in runs:
        assert type(again(runs[0][0]("a"), function)) is kind
        assert isinstance(again(raised.value, function), kind)
        assert isinstance(again(runs[0][0]("a")), kind)


def test_only_a_module_that_defines_the_class_is_imported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "late_bank.py").write_text("class Refused(Exception): pass")
    (tmp_path / "late_script.py").write_text("raise SystemExit")
    monkeypatch.syspath_prepend(tmp_path)

    def read(name: str) -> BaseException:
        return read_error({"python": {"class": [name], "text": "", "fields": {}}}, ErrorClasses(None))

    assert type(read("late_bank:Refused")) is sys.modules.pop("late_bank").Refused
    for name in ("late_script:Refused", "no_such_module:Refused", "subprocess:Popen", "os:system"):
        with pytest.raises(NoSuchClass):
            read(name)
    with pytest.raises(ValueError, match="another language"):
        read_error({"type": "Declined", "message": "no"}, ErrorClasses(None))


def test_an_error_that_lists_itself_keeps_that_list() -> None:
    inner = Declined(code=2)
    inner.detail = [inner]
    made = again(Declined(code=1, detail={"card": inner})).detail["card"]
    assert (made.code, made.detail) == (2, [made])


def test_a_placeholder_does_not_pass_for_the_text_of_its_object() -> None:
    for detail in (ip_address("127.0.0.1"), "x" * 100_000):
        with pytest.raises(slotcast.UnrecoverableError, match=r"Declined\.detail is not recorded"):
            f"{again(Declined(code=1, detail=detail)).detail}"
        assert str(again(ValueError(detail))).startswith(str(detail)[:9])
    assert "not recorded" in str(again(Declined(code=1, detail=object())).detail)


@pytest.mark.parametrize("name", ["late_shop.banks.north:Refused", "late_south:_Refused", "sqlite3:IntegrityError"])
def test_a_new_process_finds_a_class_that_only_the_step_has_imported(tmp_path: Path, name: str) -> None:
    (tmp_path / "late_shop/banks").mkdir(parents=True)
    (tmp_path / "late_shop/banks/north.py").write_text("class Refused(Exception): pass")
    (tmp_path / "late_south.py").write_text("class _Refused(Exception): pass")
    program = f"from slotcast._classes import named_class; assert named_class({name!r})"
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, check=True)
