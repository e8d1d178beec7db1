"""The quick start of stomp.py, without receipts. Options: persistent, and script for a connection that sends five jobs and ends."""

import threading

import stomp

import jobs

DESTINATION = f"/queue/{jobs.QUEUE}"


def connect():
    connection = stomp.Connection([("127.0.0.1", int(jobs.SETTINGS["stomp-port"]))], vhost=jobs.VHOST)
    connection.connect("guest", "guest", wait=True)
    return connection


def sender(new_jobs):
    connection = connect()
    persistent = {"persistent": "true"} if jobs.has("persistent") else {}
    for job in new_jobs:
        jobs.send(job, lambda body: connection.send(DESTINATION, body, headers={**jobs.headers(body), **persistent}))
    connection.disconnect()


def scripts(new_jobs):
    for batch in jobs.batches(new_jobs):
        sender(batch)


class Listener(stomp.ConnectionListener):
    def __init__(self, connection):
        self.connection = connection
        self.disconnected = threading.Event()

    def on_message(self, frame):
        try:
            jobs.process(frame.body)
            self.connection.ack(frame.headers["message-id"], "1")
        except jobs.JobFailed:
            self.connection.nack(frame.headers["message-id"], "1")

    def on_disconnected(self):
        self.disconnected.set()


def worker():
    connection = connect()
    listener = Listener(connection)
    connection.set_listener("", listener)
    connection.subscribe(DESTINATION, id="1", ack="client-individual")
    listener.disconnected.wait()


jobs.run(scripts if jobs.has("script") else sender, worker)
