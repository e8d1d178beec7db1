"""Thirty pika workers run jobs of one second through restarts and transfers of leadership. No job may run twice, and no send may be lost."""

import collections
import itertools
import shutil
import subprocess
import threading
import time

import pika

from harness import expect, free_ports

WORKERS, JOB_SECONDS = 30, 1
RESTARTS, TRANSFERS, ROLLING_RESTARTS = 2, 20, 5
NODES = "abc"


class Application:
    """The workers have a prefetch of 1. The producer awaits each confirm, and sends a job again if it gets none."""

    def __init__(self, ports):
        self.ports = ports
        self.confirmed = set()
        self.runs = []  # the job, the number of its send, and the time at which it started
        self.sending = self.working = True
        self.threads = [threading.Thread(target=self.work, args=[number], daemon=True) for number in range(WORKERS)]
        self.producer = threading.Thread(target=self.produce, daemon=True)
        self.job, self.sends = 0, itertools.count()
        for thread in [*self.threads, self.producer]:
            thread.start()

    def reconnecting(self, first_node, active, use):
        for node in itertools.count(first_node):
            if not active():
                return
            try:
                with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", self.ports[node % len(self.ports)])) as connection:
                    channel = connection.channel()
                    channel.queue_declare("jobs", durable=True)
                    use(channel)
            except (pika.exceptions.AMQPError, pika.adapters.utils.connection_workflow.AMQPConnectorException):
                time.sleep(0.2)  # the application's pause before it tries the next node

    def work(self, number):
        def consume(channel):
            channel.basic_qos(prefetch_count=1)
            for method, _, body in channel.consume("jobs", inactivity_timeout=1):
                if method:
                    self.runs.append((*map(int, body.split()), time.monotonic()))
                    time.sleep(JOB_SECONDS)
                    channel.basic_ack(method.delivery_tag)
                elif not self.working:
                    return

        self.reconnecting(number, lambda: self.working, consume)

    def produce(self):
        def send(channel):
            channel.confirm_delivery()
            while self.sending:
                channel.basic_publish("", "jobs", f"{self.job} {next(self.sends)}", pika.BasicProperties(delivery_mode=2))
                self.confirmed.add(self.job)
                self.job += 1
                time.sleep(0.9 * JOB_SECONDS / WORKERS)

        self.reconnecting(0, lambda: self.sending, send)

    def await_work(self, environment):
        target = len(self.runs) + 2 * WORKERS
        environment.wait_for("the workers to continue", lambda: len(self.runs) >= target, True)

    def check(self, environment, maintenance):
        self.sending = False
        self.producer.join()
        environment.wait_for("the confirmed jobs that have not run", lambda: len(self.confirmed - {run[0] for run in self.runs[:]}), 0)
        self.working = False
        for thread in self.threads:
            thread.join()
        sends = collections.Counter(run[:2] for run in self.runs)
        repeated, resent = len(self.runs) - len(sends), len(sends) - len({job for job, _ in sends})
        pause = max(later - earlier for earlier, later in itertools.pairwise(sorted(run[2] for run in self.runs)))
        figures = (f"{maintenance}: {len(self.confirmed)} jobs, none lost, {repeated} delivered twice, {resent} stored twice after a resend;"
                   f" the longest pause in delivery took {pause:.1f} s")
        expect(repeated == 0, figures)
        environment.passed(figures)


def stop(environment, name):
    process = environment.processes.pop(name)
    process.terminate()
    expect(process.wait() == 0, f"{name} did not stop cleanly")


class Cluster:
    def __init__(self, environment):
        self.environment = environment
        self.first_ports = dict(zip(NODES, free_ports(len(NODES), span=5)))
        self.starts = collections.Counter()
        for node in NODES:
            self.start(node)
        self.command("a", "init", check=True)

    def ports(self):
        return [port + 3 for port in self.first_ports.values()]

    def start(self, node):
        nodes = ", ".join(f"{name}: {{host: 127.0.0.1, port: {port}}}" for name, port in self.first_ports.items())
        file = self.environment.directory / f"{node}.yaml"
        file.write_text(f"http: {{port: {self.first_ports[node] + 4}}}\ncluster: {{node: {node}, election-timeout: 3s, nodes: {{{nodes}}}}}\n")
        self.environment.start(node, [self.environment.launcher, "serve", "--config", file, "--data", f"data/{node}",
                                      "--port", str(self.first_ports[node] + 3)])
        self.starts[node] += 1
        self.environment.wait_for(f"the starts of {node}", lambda: self.environment.log(node).count("SluiceMQ ready"), self.starts[node])

    def command(self, node, *arguments, check=False):
        return subprocess.run([self.environment.launcher, "cluster", *arguments, "--url", f"http://127.0.0.1:{self.first_ports[node] + 4}"],
                              stdout=subprocess.DEVNULL, check=check).returncode

    def restart(self, node):
        self.environment.wait_for(f"can-stop {node}", lambda: self.command(node, "can-stop", node), 0, interval=1)
        stop(self.environment, node)
        self.start(node)


def check_maintenance(environment):
    application = Application([environment.port])
    for _ in range(RESTARTS):
        application.await_work(environment)
        stop(environment, "broker")
        environment.start_broker()
    application.check(environment, f"{RESTARTS} restarts of a single broker")
    stop(environment, "broker")

    shutil.rmtree(environment.directory / "data")
    cluster = Cluster(environment)
    application = Application(cluster.ports())
    for _ in range(TRANSFERS):
        application.await_work(environment)
        cluster.command("a", "transfer", check=True)
    application.check(environment, f"{TRANSFERS} transfers")

    application = Application(cluster.ports())
    for node in NODES * ROLLING_RESTARTS:
        application.await_work(environment)
        cluster.restart(node)
    application.check(environment, f"{ROLLING_RESTARTS} rolling restarts")
