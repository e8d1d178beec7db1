"""Celery tasks whose producers name no customer. As a program, it submits them: TASK COUNT; see fairness.py."""

import os
import sys
import time

from celery import Celery

app = Celery("celery_customers", broker=f"amqp://guest:guest@{os.environ['BROKER']}//")


def record(event):
    with open("events", "a") as events:
        events.write(f"{event}\n")


@app.task(name="webhook", bind=True)
def webhook(self):
    record("webhook")
    raise self.retry()  # after 180 s


@app.task(name="import")
def start_import():
    for _ in range(int(os.environ["ROWS"])):
        import_row.delay()
    record("import")


@app.task(name="row")
def import_row():
    record("row")
    time.sleep(0.2)


@app.task(name="job")
def job():
    record("job")


if __name__ == "__main__":
    for _ in range(int(sys.argv[2])):
        app.tasks[sys.argv[1]].delay()
