"""A Celery application and its checks. The environment variable BROKER is the broker's host:port."""

import os
import select
import signal
import subprocess
import sys
import tempfile
import time
import traceback

from celery import Celery
from celery.signals import worker_ready

TIMEOUT = int(os.environ["TEST_DEADLINE_SECONDS"])
WORKER = "checks@localhost"

app = Celery("celery_checks", broker=f"amqp://guest:guest@{os.environ['BROKER']}//", backend="rpc://")


@worker_ready.connect
def announce_readiness(**_):
    os.write(int(os.environ["READY_FD"]), b"1")


@app.task
def add(x, y):
    return x + y


@app.task
def divide(x, y):
    return x / y


@app.task(bind=True, max_retries=3)
def succeed_after(self, retries):
    if self.request.retries < retries:
        raise self.retry(countdown=0.1)
    return self.request.retries


@app.task
def meet(directory):
    """Returns once another process has entered this task too."""
    open(os.path.join(directory, str(os.getpid())), "w").close()
    wait_until(lambda: len(os.listdir(directory)) == 2)
    return os.getpid()


@app.task(acks_late=True, reject_on_worker_lost=True)
def crash_once(directory):
    if not os.listdir(directory):
        open(os.path.join(directory, "crashed"), "w").close()
        os.kill(os.getpid(), signal.SIGKILL)
    return "redelivered"


def wait_until(condition):
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.05)


def expect(actual, expected):
    assert actual == expected, f"expected {expected!r}, but got {actual!r}"


def inspect():
    return app.control.inspect([WORKER], timeout=TIMEOUT)


def results():
    pending = [add.delay(n, n) for n in range(50)]
    expect([each.get(TIMEOUT) for each in pending], list(range(0, 100, 2)))


def two_processes():
    with tempfile.TemporaryDirectory() as directory:
        pending = [meet.delay(directory) for _ in range(2)]
        expect(len({each.get(TIMEOUT) for each in pending}), 2)


def exception_as_result():
    expect(type(divide.delay(1, 0).get(TIMEOUT, propagate=False)), ZeroDivisionError)


def chained_tasks():
    expect((add.s(1, 2) | add.s(3) | divide.s(2)).delay().get(TIMEOUT), 3)


def countdown():
    expect(add.apply_async((1, 2), countdown=0.5).get(TIMEOUT), 3)


def plain_task_behind_countdown_tasks():
    # The worker holds these unacknowledged, and must raise its initial prefetch count of 8 to receive another task.
    for _ in range(20):
        add.apply_async((0, 0), countdown=3600)
    expect(add.delay(2, 3).get(TIMEOUT), 5)
    expect(len(inspect().scheduled()[WORKER]), 20)


def retries():
    expect(succeed_after.delay(2).get(TIMEOUT), 2)
    expect(type(succeed_after.delay(9).get(TIMEOUT, propagate=False)).__name__, "MaxRetriesExceededError")


def redelivery_after_a_crash():
    with tempfile.TemporaryDirectory() as directory:
        expect(crash_once.delay(directory).get(TIMEOUT), "redelivered")


def remote_ping_and_statistics():
    expect(inspect().ping(), {WORKER: {"ok": "pong"}})
    expect(inspect().stats()[WORKER]["pool"]["max-concurrency"], 2)


def remote_revoke_and_add_consumer():
    revoked, kept = (add.apply_async((n, n), queue="extra") for n in (1, 2))
    app.control.revoke(revoked.id, destination=[WORKER], reply=True, timeout=TIMEOUT)
    app.control.add_consumer("extra", destination=[WORKER], reply=True, timeout=TIMEOUT)
    expect(kept.get(TIMEOUT), 4)
    expect(type(revoked.get(TIMEOUT, propagate=False)).__name__, "TaskRevokedError")


def run_checks(worker):
    def remote_shutdown_requeues_countdown_tasks():
        app.control.shutdown(destination=[WORKER])
        worker.wait(TIMEOUT)
        with app.connection() as connection:
            wait_until(lambda: connection.default_channel.queue_declare("celery", passive=True).message_count == 20)
        expect(app.control.purge(), 20)

    passed = True
    for check in (results, two_processes, exception_as_result, chained_tasks, countdown, plain_task_behind_countdown_tasks,
                  retries, redelivery_after_a_crash, remote_ping_and_statistics, remote_revoke_and_add_consumer,
                  remote_shutdown_requeues_countdown_tasks):
        name = "celery: " + check.__name__.replace("_", " ")
        try:
            check()
            print("ok  ", name, flush=True)
        except Exception as error:
            print(f"FAIL {name}: {error!r}", flush=True)
            traceback.print_exc()
            passed = False
    return passed


def main():
    ready, announce = os.pipe()
    with tempfile.TemporaryFile("w+") as log:
        worker = subprocess.Popen(
            [sys.executable, "-B", "-m", "celery", "--app=celery_checks", "worker", "--concurrency=2", "--hostname=" + WORKER],
            cwd=os.path.dirname(os.path.abspath(__file__)), env={**os.environ, "READY_FD": str(announce)},
            pass_fds=[announce], stdout=log, stderr=log, start_new_session=True)
        os.close(announce)
        try:
            started = select.select([ready], [], [], TIMEOUT)[0] and os.read(ready, 1)
            print("ok  " if started else "FAIL", "celery: worker starts", flush=True)
            if started and run_checks(worker):
                return 0
            log.seek(0)
            sys.stderr.write(log.read())
            return 1
        finally:
            if worker.poll() is None:
                os.killpg(worker.pid, signal.SIGKILL)


if __name__ == "__main__":
    sys.exit(main())
