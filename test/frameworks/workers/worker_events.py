"""The events and commands of scenario.py, for Python applications."""

import os
import sys
import time
import traceback

NAME = os.environ["WORKER"]


def record(event, identifier):
    with open("events", "a") as events:
        events.write(f"{event} {NAME} {identifier}\n")


def work(task):
    record("started", task)
    while os.path.exists("hold"):
        time.sleep(0.2)
    record("finished", task)


def serve_commands(**commands):
    for line in sys.stdin:
        command, identifier = line.split()
        try:
            reply = commands[command](identifier)
            assert command != "call" or reply == identifier.upper(), reply
            record("done", identifier)
        except Exception:
            traceback.print_exc()
            record("failed", identifier)
