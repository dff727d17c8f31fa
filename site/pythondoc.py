"""Writes the API reference of the Python library into the folder that is given."""

import inspect
import re
import sys
from pathlib import Path

import jinja2
import pdoc
import pdoc.doc
import pdoc.render

# These members come first in their classes. The others follow in the order of the source.
FIRST = """
    __init__ queue add add_one add_many run work get wait retry remove signal list schedules remove_schedule configure
    describe
""".split()
ORDERED_CLASSES = ("Client", "Queue")
# Users get objects of these classes from the library, or implement them, and never call their constructors.
WITHOUT_CONSTRUCTOR = re.compile(r"Client|Queue|Worker|Consumer|Delivery|Subscription|Propagator|(Aio)?Test\w+")
# These parameters exist only so that a wrong call gets a helpful error.
HIDDEN_PARAMETERS = ("misplaced", "unknown")
AWAITED = re.compile(r"^(?:slotcast\._opening\.Opening|(?:slotcast\._calls\.)?Pending)\[(.+)\]$")
TEMPLATE = """
{% extends "default/module.html.jinja2" %}
{% block nav_title %}
    <p><a href="{{ "../" * module.modulename.count(".") }}../../docs/index.html">&larr; <u>Slotcast manual</u></a></p>
{% endblock %}
"""

all_bases = pdoc.doc.Class.bases.func
full_signature = pdoc.doc.Function.signature.func


class Annotation(str):
    """`inspect` would print a plain string with quotes."""

    __repr__ = str.__str__


def members(cls: pdoc.doc.Class) -> list[pdoc.doc.Doc]:
    """pdoc hides what a class inherits from a private module, but users need members such as `Job.data`."""
    shown = [each for each in cls.members.values() if each.taken_from[0].partition(".")[0] == "slotcast"]
    if WITHOUT_CONSTRUCTOR.fullmatch(cls.name):
        shown = [each for each in shown if each.name != "__init__"]
    for each in shown:
        # Python makes up these docstrings for a named tuple.
        if each.docstring.startswith(("Create new instance of", "Alias for field number")):
            each.docstring = ""
    if cls.name in ORDERED_CLASSES:
        return sorted(shown, key=lambda each: FIRST.index(each.name) if each.name in FIRST else len(FIRST))
    return sorted(shown, key=lambda each: (each.name != "__init__", each.kind != "variable"))


def bases(cls: pdoc.doc.Class) -> list[tuple[str, str, str]]:
    """Of the library's own base classes, users know only those that it exports."""
    exported = sys.modules["slotcast"].__all__
    known = [base for base in all_bases(cls) if not base[0].startswith("slotcast._") or base[1] in exported]
    return [(module, name, name) for module, name, _ in known if name != "Generic"]


def keywords(function: pdoc.doc.Function) -> str:
    """A blocking method wraps a coroutine, and pdoc would show the coroutine's `async def`."""
    outer = getattr(function.wrapped, "__func__", function.wrapped)
    opens = function.modulename == "slotcast.aio" and function.name in ("connect", "subscribe")
    return "async def" if opens or inspect.iscoroutinefunction(outer) else "def"


def signature(function: pdoc.doc.Function) -> inspect.Signature:
    """Leaves out what only the library needs. A blocking method has the signature of its coroutine."""

    def plain(annotation: object) -> object:
        if annotation is inspect.Signature.empty:
            return annotation
        text = inspect.formatannotation(annotation).replace("typing.", "")
        text = re.sub(r"^\*<class '(.+)'>$", r"Unpack[\1]", text)
        text = AWAITED.sub(r"\1", text).replace("slotcast._journal.", "")
        if function.modulename == "slotcast":
            text = re.sub(r"slotcast\._\w+\.(Client|Consumer|Subscription)$", r"slotcast.\1", text)
        return Annotation(text)

    full = full_signature(function)
    shown = [each for each in full.parameters.values() if each.name not in HIDDEN_PARAMETERS]
    parameters = [each.replace(annotation=plain(each.annotation)) for each in shown]
    return full.replace(parameters=parameters, return_annotation=plain(full.return_annotation))


pdoc.doc.Class.own_members = property(members)
pdoc.doc.Class.bases = property(bases)
pdoc.doc.Function.funcdef = property(keywords)
pdoc.doc.Function.signature = property(signature)
pdoc.doc.Function.decorators = []
pdoc.render.configure(show_source=False, docformat="markdown")
own_templates = jinja2.DictLoader({"module.html.jinja2": TEMPLATE})
pdoc.render.env.loader = jinja2.ChoiceLoader([own_templates, pdoc.render.env.loader])
# pdoc finds slotcast.aio by itself, because the package exports it.
pdoc.pdoc("slotcast", "slotcast.testing", "slotcast.tracing", output_directory=Path(sys.argv[1]))
