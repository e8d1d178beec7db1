"""A Celery application. As a program, it is the client."""

import os

from celery import Celery
from celery.worker.control import control_command

import worker_events

app = Celery("celery_worker", broker=f"amqp://guest:guest@{os.environ['BROKER']}//", backend="rpc://")
app.conf.broker_transport_options = {"confirm_publish": True}


@app.task(ignore_result=True)
def work(task):
    worker_events.work(task)


@app.task
def upper(text):
    return text.upper()


@control_command()
def hear(state, text):
    worker_events.record("heard", text)


if __name__ == "__main__":
    worker_events.serve_commands(
        send=work.delay,
        broadcast=lambda text: app.control.broadcast("hear", {"text": text}),
        call=lambda text: upper.delay(text).get(60))
