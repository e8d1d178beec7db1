"""A Celery chain whose first task is retried once. As a program, it submits one with a payload of the given size."""

import os
import sys

from celery import Celery

app = Celery("celery_chain", broker=f"amqp://guest:guest@{os.environ['BROKER']}//")


@app.task(bind=True)
def summarize(self, payload):
    if self.request.retries == 0:
        raise self.retry(countdown=0)
    return payload[:len(payload) // 2]


@app.task
def record(_):
    with open("events", "a") as events:
        events.write(".")


if __name__ == "__main__":
    (summarize.s("x" * int(sys.argv[1])) | record.s()).delay()
