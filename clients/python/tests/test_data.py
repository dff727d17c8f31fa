"""Data reaches the handler as it was, or is refused."""

import dataclasses
import importlib
import math
from datetime import UTC, datetime
from typing import Annotated, Any

import pytest

from slotcast._job import Format

# Checking its types would take mypy longer than all else.
pydantic = importlib.import_module("pydantic")
NOW = datetime.now(UTC)


def model(kind: Any, value: object, **field: object) -> Any:
    return pydantic.create_model("Model", x=(kind, pydantic.Field(0, **field)))(x=value)


@dataclasses.dataclass
class Money:
    cents: int


class Price(Money):
    def __init__(self) -> None:
        self.cents, self.currency = 7, "EUR"


@dataclasses.dataclass
class Hidden:
    def __init__(self) -> None:
        self._cents = 7


@pytest.mark.parametrize(
    "data",
    [
        model(int, 7, serialization_alias="userId"),
        model(int, 7, exclude=True),
        model(Any, NOW),
        model(Any, {1: "a"}),
        model(Annotated[int, pydantic.AfterValidator(lambda x: x * 100)], 7),
    ],
)
def test_a_model_that_would_be_read_back_changed_is_refused(data: Any) -> None:
    with pytest.raises(ValueError, match=r"data\.x.* changed"):
        Format(data.model_validate, None).write_data(data)
    with pytest.raises(ValueError, match=r"data\.0\.x.* changed"):
        Format(lambda many: [data.model_validate(one) for one in many], None).write_data([data])


@pytest.mark.parametrize(
    "data",
    [
        model(pydantic.SecretStr, "abc"),
        model(Any, [pydantic.SecretBytes(b"abc")]),
        model(Any, math.inf),
        type("Private", (pydantic.BaseModel,), {"_cents": 7, "__module__": __name__})(),
        Price(),
        Hidden(),
        ValueError(),
        b"",
        (x for x in ""),
        type(model(int, 1)),
    ],
)
def test_what_json_would_lose_is_refused_without_a_validator_too(data: object) -> None:
    with pytest.raises((TypeError, ValueError), match="cannot be JSON") as raised:
        Format(None, None).write_data({"v": data})
    assert "abc" not in str(raised.value)


def test_models_that_lose_nothing_pass() -> None:
    revealed = Annotated[pydantic.SecretStr, pydantic.PlainSerializer(lambda secret: secret.get_secret_value())]  # type: ignore[name-defined]
    for data in (model(datetime, NOW), model(dict[int, set[int]], {1: {2}}), model(revealed, "abc")):
        assert data.model_validate_json(Format(data.model_validate, None).write_data(data)) == data
    assert Format(None, None).write_data(model(int, 7, serialization_alias="userId")) == b'{"userId":7}'


class Form(dict[str, Any]):
    """Like Django's QueryDict, it has a list for each key and shows the last value."""

    def getlist(self, key: str) -> Any:
        return self[key]

    def items(self) -> Any:
        return [(key, self[key][-1]) for key in self]


def test_a_form_is_refused_only_if_it_would_lose_values() -> None:
    assert Format(None, None).write_data(Form(tag=["a"])) == b'{"tag":"a"}'
    form: Any = Form(tag=["a", "b"])
    for data in (form, {"forms": [form]}, Money(form)):
        with pytest.raises(ValueError, match="several values"):
            Format(None, None).write_data(data)


def test_a_subclass_is_refused_only_if_its_field_would_drop_its_own_fields() -> None:
    pet = pydantic.create_model("Pet", name=(str, "Rex"))
    dog = pydantic.create_model("Dog", __base__=pet, breed=(str, "pug"))
    with pytest.raises(ValueError, match=r"Model\.x\.0\.breed would not be stored"):
        Format(None, None).write_data(model(list[pet], [dog()]))  # type: ignore[valid-type]
    for kind in (dog, Any, pydantic.SerializeAsAny[pet]):
        assert Format(None, None).write_data(model(kind, dog())) == b'{"x":{"name":"Rex","breed":"pug"}}'
    assert Format(None, None).write_data(model(pet, dog(), exclude=True)) == b"{}"
