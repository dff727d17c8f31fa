"""The jobs of rq_flows.py. RQ finds a job's function by its module, which must not be the program."""

from flows import hang_at_first, note_run


def add(a, b):
    return a + b


def failing(name, failures):
    count = note_run(name)
    if count <= failures:
        raise ValueError(f"run {count}")
    return count


def hanging(name):
    return hang_at_first(name)
