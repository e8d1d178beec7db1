"""RabbitMQ's "Work queues" with pika. Options: confirms, prefetch, auto-ack, topic, follow-up, consumer-name and publisher-name."""

import pika

import jobs


def connect(name):
    connection = pika.BlockingConnection(pika.ConnectionParameters(
        "127.0.0.1", jobs.PORT, jobs.VHOST, client_properties={"connection_name": name} if name else None))
    channel = connection.channel()
    channel.queue_declare(jobs.QUEUE, durable=True)
    if jobs.has("confirms"):
        channel.confirm_delivery()
    return channel


def publisher(channel):
    return lambda job: channel.basic_publish("", jobs.QUEUE, job, pika.BasicProperties(delivery_mode=2, headers=jobs.headers(job)))


def sender(new_jobs):
    channel = connect(jobs.SETTINGS.get("sender-name"))
    with channel.connection:
        for job in new_jobs:
            jobs.send(job, publisher(channel))


def worker():
    channel = connect(jobs.SETTINGS.get("consumer-name"))
    with channel.connection:
        publish = publisher(connect(jobs.SETTINGS.get("publisher-name"))) if jobs.has("follow-up") else None
        if jobs.has("topic"):
            channel.queue_bind(jobs.QUEUE, "amq.topic", jobs.QUEUE)
        if jobs.has("prefetch"):
            channel.basic_qos(prefetch_count=int(jobs.SETTINGS["prefetch"]))

        def callback(_channel, method, _properties, body):
            try:
                jobs.process(body.decode(), publish)
                settle = channel.basic_ack
            except jobs.JobFailed:
                settle = channel.basic_nack
            if not jobs.has("auto-ack"):
                settle(method.delivery_tag)

        channel.basic_consume(jobs.QUEUE, callback, auto_ack=jobs.has("auto-ack"))
        channel.start_consuming()


jobs.run(sender, worker)
