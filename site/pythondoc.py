"""Writes the API reference of the Python library into the folder that is given."""

import inspect
import sys
from pathlib import Path

import pdoc
import pdoc.doc
import pdoc.render


def members(cls: pdoc.doc.Class) -> list[pdoc.doc.Doc]:
    """pdoc hides what a class inherits from a private module, but users need members such as `Job.data`."""
    return [each for each in cls.members.values() if each.taken_from[0].partition(".")[0] == "slotcast"]


def keywords(function: pdoc.doc.Function) -> str:
    """A blocking method wraps a coroutine, and pdoc would show the coroutine's `async def`."""
    outer = getattr(function.wrapped, "__func__", function.wrapped)
    return "async def" if inspect.iscoroutinefunction(outer) or inspect.isasyncgenfunction(outer) else "def"


pdoc.doc.Function.funcdef = property(keywords)
pdoc.doc.Class.own_members = property(members)
pdoc.render.configure(show_source=False)
# pdoc finds slotcast.aio by itself, because the package exports it.
pdoc.pdoc("slotcast", "slotcast.testing", "slotcast.tracing", output_directory=Path(sys.argv[1]))
