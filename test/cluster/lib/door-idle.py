"""Opens connections that name no site, and runs a command while it holds them.

Usage: door-idle.py ADDRESS PORT SOURCE,... COMMAND...
Each source address opens 80. Prints the command's output, and then how many the door has kept.
"""
import contextlib
import select
import socket
import subprocess
import sys

address, port, sources, *command = sys.argv[1:]
held = []
for source in sources.split(","):
    for _ in range(80):
        connection = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET)
        connection.settimeout(5)
        connection.bind((source, 0))
        with contextlib.suppress(ConnectionResetError):
            connection.connect((address, int(port)))
        held.append(connection)
select.select(held[-1:], [], [], 5)  # the door has closed the last one, so it has seen them all
subprocess.run(command, check=True)
print(len(held) - len(select.select(held, [], [], 0)[0]))
