"""Builds, starts and stops the programs of the rows."""

import functools
import os
import signal
import subprocess
import sys
import threading
from pathlib import Path

from applications import JAVA, compile_java, download, require, spring_libraries
from harness import HERE, expect

SOURCES = Path(__file__).resolve().parent / "programs"
OUTPUT = HERE / "target" / "matrix"
JAVA_PROGRAMS = {"spring-amqp", "spring-jms"}
PYTHON_PACKAGES = {"celery": "python3-celery", "pika": "python3-pika", "paho": "python3-paho-mqtt", "stomp": "python3-stomp"}
# Dozens of programs start at once. At the broker's priority, they leave each of its event loops a twentieth of a processor for seconds,
# and py-amqp discards its unsent tasks if a broker does not read for one second.
LOWER_PRIORITY = ["nice", "-n", "19"]


def is_stale(output, sources):
    return not output.exists() or any(source.stat().st_mtime > output.stat().st_mtime for source in sources)


@functools.cache
def command(program):
    """Builds the program if necessary. For a Java program, returns the command of its host."""
    OUTPUT.mkdir(parents=True, exist_ok=True)
    if program in PYTHON_PACKAGES:
        require(PYTHON_PACKAGES[program])
        return [sys.executable, SOURCES / f"{program}_program.py"]
    if program == "amqplib":
        return ["env", f"NODE_PATH={download('rascal') / 'node_modules'}", "node", SOURCES / "amqplib_program.js"]
    if program == "amqp091-go":
        require("golang-go")
        require("golang-github-rabbitmq-amqp091-go-dev")
        source, binary = SOURCES / "amqp091_program.go", OUTPUT / "amqp091_program"
        if is_stale(binary, [source]):
            subprocess.run(["go", "build", "-o", binary, source], env={**os.environ, "GO111MODULE": "off", "GOPATH": "/usr/share/gocode"},
                           check=True)
        return [binary]
    sources, classes = list(SOURCES.glob("*.java")), OUTPUT / "classes"
    if is_stale(classes / "ProgramHost.class", [*sources, HERE / "pom.xml"]):
        compile_java(sources, spring_libraries(), classes)
    return [*JAVA, "-cp", f"{classes}:{spring_libraries()}", "ProgramHost"]


def slow_disk():
    """Returns the library for LD_PRELOAD."""
    source, library = SOURCES.parent / "slow_disk.c", OUTPUT / "slow_disk.so"
    OUTPUT.mkdir(parents=True, exist_ok=True)
    if is_stale(library, [source]):
        subprocess.run(["cc", "-O2", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, source], check=True)
    return library


class Launcher:
    """Runs each program as a process group. Java programs are threads of two JVMs: one for producers and one for workers."""

    def __init__(self, directory, rows_take_turns):
        self.directory = directory
        # The programs of one row cannot starve the broker, but a busy broker would starve them if they had a lower priority.
        self.prefix = [] if rows_take_turns else LOWER_PRIORITY
        self.processes = {}
        self.hosted = {}
        self.lock = threading.RLock()
        self.is_stopped = False

    def spawn(self, key, arguments, log):
        with open(log, "a") as output:
            self.processes[key] = subprocess.Popen(
                [*self.prefix, *arguments], cwd=self.directory, env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1", "C_FORCE_ROOT": "1"}, text=True,
                stdin=subprocess.PIPE, stdout=output, stderr=output, process_group=0)

    def tell(self, role, *words):
        print(*words, sep="\t", file=self.processes[role].stdin, flush=True)

    def start(self, key, program, role, arguments, log):
        with self.lock:
            # The threads of an interrupted run are still running, and nothing would stop their programs.
            expect(not self.is_stopped, "the run has ended")
            if program not in JAVA_PROGRAMS:
                self.spawn(key, [*command(program), role, *arguments], log)
                return
            if role not in self.processes:
                self.spawn(role, command(program), self.directory / f"java-{role}.log")
            self.hosted[key] = role
            self.tell(role, "start", key, program, role, *arguments)

    def stop(self, key):
        """Kills a process, or asks a thread to end."""
        with self.lock:
            if key in self.hosted:
                self.tell(self.hosted.pop(key), "stop", key)
            elif process := self.processes.pop(key, None):
                os.killpg(process.pid, signal.SIGKILL)  # the process is not yet reaped, so its group exists
                process.communicate()

    def kill_java_workers(self):
        self.hosted = {key: role for key, role in self.hosted.items() if role != "work"}
        self.stop("work")

    def stop_all(self):
        with self.lock:
            self.is_stopped = True
            self.hosted.clear()
            for key in list(self.processes):
                self.stop(key)
