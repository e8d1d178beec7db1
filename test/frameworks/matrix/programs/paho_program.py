"""Paho's examples for MQTT 3.1.1. Option: qos. The worker has a persistent session."""

import contextlib
import threading

import paho.mqtt.client as mqtt

import jobs

TOPIC, QOS = jobs.QUEUE.replace(".", "/"), int(jobs.SETTINGS["qos"])


def connect(client):
    client.username_pw_set(f"{jobs.VHOST}:guest", "guest")
    client.connect("127.0.0.1", int(jobs.SETTINGS["mqtt-port"]))


def sender(new_jobs):
    client, connected = mqtt.Client(), threading.Event()
    client.on_connect = lambda *_: connected.set()
    connect(client)
    client.loop_start()
    try:
        connected.wait()
        for job in new_jobs:
            jobs.send(job, lambda body: client.publish(TOPIC, body, QOS).wait_for_publish())
    finally:
        client.disconnect()
        client.loop_stop()


def on_message(_client, _data, message):
    with contextlib.suppress(jobs.JobFailed):  # MQTT 3.1.1 cannot return a message
        jobs.process(message.payload.decode())


def worker():
    client = mqtt.Client(jobs.QUEUE, clean_session=False)
    client.on_connect = lambda *_: client.subscribe(TOPIC, QOS)
    client.on_message = on_message
    connect(client)
    client.loop_forever()


jobs.run(sender, worker)
