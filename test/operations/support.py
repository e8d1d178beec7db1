"""Processes, HTTP requests and waiting, for the checks in this directory."""

import base64
import contextlib
import itertools
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import time
import urllib.request

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "testkit"))
from deadline import DEADLINE_SECONDS, WORKLOAD_SECONDS

ROOT = pathlib.Path(__file__).resolve().parents[2]
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache"))
SMALL_JVM = "-Xmx256m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

# Below the ephemeral range, so that no outgoing connection takes a port before its server starts.
# The examples, the Java tests and test/frameworks, which can run at the same time, have other ranges.
_ports = itertools.count(random.randrange(9_200, 9_900))


def free_port():
    for port in _ports:
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port


def require(source, *programs):
    for program in programs:
        if not shutil.which(program):
            sys.exit(f"Missing prerequisite: {program} ({source})")


def run(*command, **options):
    """Returns the standard output of a command that must succeed."""
    result = subprocess.run(list(map(str, command)), capture_output=True, text=True, **options)
    if result.returncode:
        raise ChildProcessError(f"{' '.join(result.args)}: {result.stdout[-2000:]}{result.stderr[-2000:]}")
    return result.stdout


def http(url, method="GET", body=None, login=None, tls=None):
    """Returns the parsed JSON of a successful response."""
    request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), method=method)
    request.add_header("Content-Type", "application/json")
    if login:
        request.add_header("Authorization", "Basic " + base64.b64encode(login.encode()).decode())
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
    with opener.open(request, timeout=DEADLINE_SECONDS) as response:
        return json.loads(response.read() or "{}")


def check(description, passed, details=""):
    if not passed:
        sys.exit(f"FAILED: {description}: {details}")
    print(time.strftime("%T"), "ok:", description, flush=True)


def wait_until(description, condition, seconds=WORKLOAD_SECONDS):
    deadline, result, error = time.monotonic() + seconds, None, ""
    while not result and time.monotonic() < deadline:
        time.sleep(0.5)
        try:
            result = condition()
        except OSError as e:
            error = f"; last error: {e}"
    check(description, result, f"not within {seconds} s{error}")
    return result


class Workspace(contextlib.ExitStack):
    """Makes an empty directory under target the current one. Its processes end with it, and their logs remain."""

    def __init__(self, name):
        super().__init__()
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
        self.path = ROOT / "target" / name
        shutil.rmtree(self.path, ignore_errors=True)
        self.path.mkdir(parents=True)
        os.chdir(self.path)
        print("Logs:", self.path, flush=True)

    def start(self, name, *command, **options):
        with open(f"{name}.log", "ab") as log:
            process = subprocess.Popen(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options)
        self.callback(kill, process)
        return process


def kill(process):
    process.kill()
    process.wait()
