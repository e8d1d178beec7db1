"""Fills a broker's disk with jobs while their workers are away, and checks that the workers then drain it."""

import sys

from harness import DEADLINE_SECONDS, HERE, WORKLOAD_SECONDS, expect, free_ports

JOB_BYTES = 50_000


class Blocked(Exception):
    pass


def restart_with_small_disk(environment, nodes):
    """Replaces the broker with one node, or with a cluster whose first node has the same ports."""
    environment.kill("broker")
    names = ["a", "b", "c"][:nodes]
    ports = [port for port in free_ports(5 * nodes, span=3) if not {environment.port, environment.http_port} & {port, port + 1, port + 2}]
    members = ", ".join(f"{name}: {{host: 127.0.0.1, port: {ports.pop()}}}" for name in names)
    for name in names:
        port, http_port = (environment.port, environment.http_port) if name == "a" else (ports.pop(), ports.pop())
        config = environment.directory / f"{name}.yaml"
        config.write_text(f"virtual-hosts: [/, other]\nstorage: {{max-size: 64MiB}}\nhttp: {{port: {http_port}}}\n" + (
            f"cluster: {{node: {name}, auto-join: true, election-timeout: 5s, nodes: {{{members}}}}}\n" if nodes > 1 else ""))
        environment.start(name, [environment.launcher, "serve", "--config", config, "--data", f"data/{name}", "--port", str(port)])

    def serves():
        try:
            return environment.api("queues") == []
        except OSError:
            return False

    environment.wait_for("the broker with a small disk", serves, True)
    return names


def connect(environment, virtual_host):
    import amqp

    def on_blocked(_):
        raise Blocked

    connection = amqp.Connection(f"127.0.0.1:{environment.port}", virtual_host=virtual_host, confirm_publish=True,
                                 on_blocked=on_blocked, connect_timeout=DEADLINE_SECONDS)
    connection.connect()
    return connection.channel()


def fill(channel, queue, body, **properties):
    """Publishes until the broker blocks, and returns the number of confirmed messages."""
    import amqp
    channel.queue_declare(queue, durable=True, auto_delete=False)
    confirmed = 0
    try:
        while True:
            channel.basic_publish(amqp.Message(body, **{"delivery_mode": 2, **properties}), routing_key=queue)
            confirmed += 1
    except Blocked:
        return confirmed


def fill_other_host(environment):
    """Lowers the shares of the first virtual host, until even its empty queues are blocked."""
    fill(connect(environment, "other"), "foreign", bytes(JOB_BYTES))


def await_drained(environment, nodes, jobs, completed):
    expect(jobs * JOB_BYTES > 32 << 20, f"the producer was blocked after only {jobs} jobs")
    environment.wait_for("the completed jobs", lambda: min(completed(), jobs), jobs, timeout=WORKLOAD_SECONDS)
    for name in nodes:
        expect(" ERROR " not in environment.log(name), f"node {name} logged an error")
    environment.passed(f"all {jobs} jobs of a full disk complete")


def celery(environment, node_count):
    nodes = restart_with_small_disk(environment, node_count)
    environment.run([sys.executable, HERE / "workers/celery_chain.py", str(JOB_BYTES)])
    channel = connect(environment, "/")
    environment.wait_for("the first chain", lambda: channel.queue_declare("celery", passive=True).message_count, 1)
    chain = channel.basic_get("celery", no_ack=True)
    jobs = fill(channel, "celery", chain.body, **chain.properties)
    fill_other_host(environment)
    environment.start("worker", [sys.executable, "-m", "celery", "--app=celery_chain", "worker"], PYTHONPATH=HERE / "workers")
    await_drained(environment, nodes, jobs, lambda: (environment.directory / "events").stat().st_size)
    environment.processes["worker"].terminate()  # also ends its pool
    environment.processes.pop("worker").wait(DEADLINE_SECONDS)


def spring(environment, node_count, java):
    nodes = restart_with_small_disk(environment, node_count)
    observer = connect(environment, "/")
    observer.queue_declare("replies", durable=True, auto_delete=False)
    jobs = fill(connect(environment, "/"), "jobs", bytes(JOB_BYTES), reply_to="replies")
    fill_other_host(environment)
    environment.start("worker", [*java, "SpringReplier", str(environment.port)])
    await_drained(environment, nodes, jobs, lambda: observer.queue_declare("replies", passive=True).message_count)
