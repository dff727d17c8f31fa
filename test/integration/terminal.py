"""Runs a program in a pseudo-terminal, which Node.js cannot make: terminal.py ROWS COLUMNS PROGRAM [ARGUMENT ...]

Standard input has one JSON command a line: {"keys": "q"}, {"size": [rows, columns]} or {"signal": 15}.
Standard output gets what the program prints, and at its end the line `ended CODE restored True|False`.
"""

import fcntl
import json
import os
import select
import struct
import subprocess
import sys
import termios

outer, inner = os.openpty()


def resize(rows, columns):
    fcntl.ioctl(outer, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))


resize(int(sys.argv[1]), int(sys.argv[2]))
modes = termios.tcgetattr(inner)
program = subprocess.Popen(
    sys.argv[3:],
    stdin=inner,
    stdout=inner,
    stderr=inner,
    start_new_session=True,
    preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
)
rest = b""
while True:
    has_ended = program.poll() is not None
    ready = select.select([0, outer], [], [], 0.02)[0]
    if outer in ready:
        os.write(1, os.read(outer, 65536))
    elif has_ended:
        break
    if 0 in ready:
        more = os.read(0, 65536)
        if not more:
            program.kill()
            break
        *lines, rest = (rest + more).split(b"\n")
        for command in map(json.loads, lines):
            if "keys" in command:
                os.write(outer, command["keys"].encode())
            elif "size" in command:
                resize(*command["size"])
            else:
                program.send_signal(command["signal"])
print(f"\nended {program.wait()} restored {termios.tcgetattr(inner) == modes}")
