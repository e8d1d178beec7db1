"""Runs Compose files that were written for RabbitMQ's and Artemis' images, with only the image's name changed."""

import argparse
import contextlib
import os
import pathlib
import re
import shlex
import signal
import socket
import subprocess
import sys

import pika
import yaml

from containers import build_base, build_image, buildah, create_container, enter_private_network, new_network, unpack_release
from support import DEADLINE_SECONDS, ROOT, SMALL_JVM, WORKLOAD_SECONDS, Workspace, check, http, kill, require, run, wait_until

# The target of the Dockerfile for each image. The default target has no name.
IMAGES = {"rabbitmq": "for-rabbitmq", "apache/activemq-artemis": "for-artemis", "sluicemq": ""}
SERVICE_KEYS = {"image", "hostname", "user", "ports", "environment", "volumes", "command", "entrypoint", "healthcheck", "depends_on"}


def words(command):
    return [word.replace("$$", "$") for word in (shlex.split(command) if isinstance(command, str) else command)]


class Container:
    """One service of a Compose file, in its own network namespace. This class stands in for the Docker engine."""

    def __init__(self, workspace, directory, name, service):
        assert service.keys() <= SERVICE_KEYS, service.keys() - SERVICE_KEYS
        self.workspace, self.service, self.id = workspace, service, f"{directory.name}-{name}"
        self.network, self.address = new_network(workspace)
        with open("hosts", "a") as hosts:
            print(self.address, name, service.get("hostname", ""), file=hosts)
        self.image = create_container(self.id, "localhost/" + service["image"].split(":")[0])
        variables = service.get("environment", [])
        self.environment = dict(variables if isinstance(variables, dict) else (each.split("=", 1) for each in variables))
        self.environment |= {"HOSTNAME": service.get("hostname", name), "JAVA_OPTS": SMALL_JVM}
        self.volumes = [f"{workspace.path}/hosts:/etc/hosts:ro"]
        for source, target in (each.split(":", 1) for each in service.get("volumes", [])):
            path = directory / source if source.startswith(("/", ".")) else workspace.path / "storage" / f"{self.id}-{source}"
            if not path.exists():
                path.mkdir()
            self.volumes.append(f"{path}:{target}")

    def command(self, *command):
        options = [f"--env={name}={value}" for name, value in self.environment.items()] + [f"--volume={v}" for v in self.volumes]
        options += [f"--user={self.service['user']}"] if "user" in self.service else []
        # The end of a PID namespace kills all processes of the container.
        return ["nsenter", f"--net={self.network}", "unshare", "--pid", "--kill-child", "--mount-proc",
                *buildah("run", "--isolation=chroot", "--no-hosts", *options, self.id, "--", *command)]

    def start(self):
        default = [] if "entrypoint" in self.service else self.image["Cmd"]
        command = words(self.service.get("entrypoint", self.image["Entrypoint"])) + words(self.service.get("command", default))
        with open(f"{self.id}.log", "a") as log:
            self.log_start = log.tell()
        self.process = self.workspace.start(self.id, *self.command(*command))
        return self

    def log(self):
        return pathlib.Path(f"{self.id}.log").read_bytes()[self.log_start:].decode()

    def execute(self, *command):
        return subprocess.run(list(map(str, self.command(*command))), capture_output=True, text=True, stdin=subprocess.DEVNULL)

    def is_healthy(self):
        test = self.service["healthcheck"]["test"]
        kind, *command = ["CMD-SHELL", test] if isinstance(test, str) else test
        return self.execute(*(["sh", "-c"] if kind == "CMD-SHELL" else []), *words(command)).returncode == 0

    def await_ready(self):
        """Waits for the health check, or else for the log line of Testcontainers. Every published port must then be open."""
        def ready():
            if self.process.poll() is not None:
                sys.exit(f"FAILED: {self.id} has exited:\n{self.log()}")
            return self.is_healthy() if "healthcheck" in self.service else re.search(".*Server startup complete.*", self.log())
        wait_until(f"{self.id} is ready", ready)
        for port in self.service.get("ports", []):
            socket.create_connection((self.address, int(port.split(":")[-1])), DEADLINE_SECONDS).close()
        return self

    def stop(self):
        """Sends SIGTERM to the broker, as Docker does, and returns the exit code."""
        for pid in run("ip", "netns", "pids", os.path.basename(self.network)).split():
            with contextlib.suppress(OSError):  # a process may have ended
                if pathlib.Path(f"/proc/{pid}/comm").read_text() == "java\n":
                    os.kill(int(pid), signal.SIGTERM)
        return self.process.wait(WORKLOAD_SECONDS)

    def restart(self):
        kill(self.process)
        wait_until(f"{self.id} has stopped", lambda: self.execute("rabbitmqctl", "status").returncode == 69)
        self.start().await_ready()

    def remove(self):
        kill(self.process)
        run(*buildah("rm", self.id))

    def connect(self, user, password, virtual_host="/"):
        return pika.BlockingConnection(pika.ConnectionParameters(self.address, 5672, virtual_host, pika.PlainCredentials(user, password)))

    def refuses(self, user, password):
        try:
            self.connect(user, password).close()
        except pika.exceptions.AMQPConnectionError as e:
            return "403" in repr(e)
        return False


def up(workspace, name):
    """Starts the services in the order of the file, which must respect depends_on. One without ports runs to its end."""
    directory = ROOT / "test/operations/compose" / name
    first, *others = [Container(workspace, directory, *each)
                      for each in yaml.safe_load((directory / "compose.yaml").read_text())["services"].items()]
    if "healthcheck" in first.service:
        check(f"{first.id} is unhealthy before it starts", not first.is_healthy())
    first.start().await_ready()
    for job in others:
        check(f"{job.id} succeeds", job.start().process.wait(WORKLOAD_SECONDS) == 0, job.log())
        job.remove()
    return first


def publish(connection, exchange, key):
    with connection, connection.channel() as channel:
        channel.confirm_delivery()
        channel.basic_publish(exchange, key, b"tea", pika.BasicProperties(delivery_mode=2), mandatory=True)


def receive(connection, queue):
    with connection, connection.channel() as channel:
        return next(channel.consume(queue, auto_ack=True, inactivity_timeout=DEADLINE_SECONDS))[2]


def exchange_bytes(address, port, request, expected):
    """Returns whether the response contains the expected bytes."""
    with socket.create_connection((address, port), 60) as client:
        client.sendall(request)
        response = b""
        while expected not in response and (part := client.recv(4096)):
            response += part
        return expected in response


def check_variables(workspace):
    broker = up(workspace, "variables")
    login = ("shop", "s3cret #1", "orders")
    with broker.connect(*login) as connection:
        connection.channel().queue_declare("kept", durable=True)
    publish(broker.connect(*login), "", "kept")
    check("guest does not exist", broker.refuses("guest", "guest"))
    check("the log names SluiceMQ and the variables, but no password",
          "not RabbitMQ" in broker.log() and "RABBITMQ_DEFAULT_USER: translated" in broker.log() and "s3cret" not in broker.log())
    check("the broker runs as the user rabbitmq", broker.execute("stat", "-c", "%U", "/var/lib/rabbitmq/mnesia/sluicemq").stdout == "rabbitmq\n")
    broker.environment["RABBITMQ_DEFAULT_PASS"] = "changed"
    broker.restart()
    check("a restart keeps the message and the first password", receive(broker.connect(*login), "kept") == b"tea")
    return broker


def check_definitions(workspace):
    broker = up(workspace, "definitions")
    publish(broker.connect("ann", "secret"), "events", "order.created")
    check("the definitions replace guest", broker.refuses("guest", "guest"))
    http(f"http://{broker.address}:15672/api/policies/%2F/limit", "DELETE", login="ann:secret")
    check("SIGTERM stops the broker", broker.stop() == 0 and "Broker stopped" in broker.log(), broker.log())
    broker.start().await_ready()
    check("a restart imports the definitions again", http(f"http://{broker.address}:15672/api/policies", login="ann:secret"))
    check("and keeps the message", receive(broker.connect("ann", "secret"), "orders") == b"tea")
    return broker


def check_health_check(workspace):
    broker = up(workspace, "health-check")
    publish(broker.connect("guest", "guest"), "amq.direct", "job")
    check("guest uses the topology from another host", receive(broker.connect("guest", "guest"), "jobs") == b"tea")
    times = broker.execute("bash", "-c", "TIMEFORMAT='%U %S'; time for i in {1..20}; do rabbitmq-diagnostics -q ping; done").stderr
    millis = sum(map(float, times.split())) * 1000 / 20
    check(f"a health check takes {millis:.0f} ms of CPU time", millis < 100)
    check("wget finds the static pages", broker.execute(
        "wget", "--spider", *(f"http://localhost:15672/{path}" for path in ("", "api", "api/index.html", "cli/"))).returncode == 0)
    check("a check for a closed port fails", broker.execute("rabbitmq-diagnostics", "check_port_listener", "1883").returncode == 69)
    refused = broker.execute("rabbitmqctl", "join_cluster", "rabbit@other")
    check("another command is refused by name", refused.returncode == 64 and "join_cluster is not supported" in refused.stderr, refused)
    return broker


def check_plugins(workspace):
    broker = up(workspace, "plugins")
    with broker.connect("guest", "guest") as connection:
        channel = connection.channel()
        channel.queue_declare("readings", durable=True)
        channel.queue_bind("readings", "amq.topic", "a.b")
    connect, publish_qos1 = b"\x10\x0d\x00\x04MQTT\x04\x02\x00\x3c\x00\x01c", b"\x32\x0a\x00\x03a/b\x00\x01tea"
    check("an MQTT client without credentials publishes", exchange_bytes(broker.address, 1883, connect + publish_qos1, b"\x40\x02\x00\x01"))
    check("a STOMP client receives the message", exchange_bytes(
        broker.address, 61613, b"CONNECT\naccept-version:1.2\nhost:/\nlogin:guest\npasscode:guest\n\n\0"
                               b"SUBSCRIBE\nid:1\ndestination:/amq/queue/readings\n\n\0", b"tea\0"))
    check("a web page of any origin opens a WebSocket", exchange_bytes(
        broker.address, 15674, b"GET /ws HTTP/1.1\r\nHost: mq\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nOrigin: https://shop.example\r\n"
                               b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n", b" 101 "))
    return broker


def check_mounts(workspace):
    broker = up(workspace, "mounts")
    check("the data is in the volume of the node's directory", (workspace.path / "storage/mounts-rabbitmq-data/sluicemq/users.yaml").exists())
    api = f"http://{broker.address}:15672/api"
    http(f"{api}/vhosts/later", "PUT", {}, "admin:secret")
    with broker.connect("admin", "secret", "later") as connection:
        connection.channel().queue_declare("orders", durable=True)
    check("a virtual host that is created over HTTP has the default queue type",
          http(f"{api}/queues/later/orders", login="admin:secret")["type"] == "quorum")
    wait_until("port 15692 serves the metrics without a login", lambda: 'queue="orders"' in run(
        "curl", "--noproxy", "*", "--fail", f"http://{broker.address}:15692/metrics/per-object"))
    return broker


def check_setup_script(workspace):
    broker = up(workspace, "setup-script")
    publish(broker.connect("worker", "secret", "work"), "", "tasks")
    check("the script's policy applies", http(f"http://{broker.address}:15672/api/queues/work/tasks", login="worker:secret")["policy"] == "ttl")
    check("guest stays deleted", broker.refuses("guest", "guest"))
    return broker


def check_artemis(workspace):
    broker = up(workspace, "artemis")
    for password, reply in (("secret", b"CONNECTED"), ("artemis", b"ERROR")):
        check(f"the password '{password}' gets {reply.decode()} on port 61616", exchange_bytes(
            broker.address, 61616, f"CONNECT\naccept-version:1.2\nhost:a\nlogin:admin\npasscode:{password}\n\n\0".encode(), reply))
    wait_until("the log has the line of Testcontainers", lambda: "HTTP Server started" in broker.log())
    return broker


def check_own_image(workspace):
    broker = Container(workspace, workspace.path / "own", "sluicemq", {
        "image": "sluicemq", "ports": ["5672", "15672"], "environment": {"SLUICEMQ_USER": "ann", "SLUICEMQ_PASSWORD": "secret"}})
    broker.service["healthcheck"] = {"test": broker.image["Healthcheck"]["Test"]}
    with broker.start().await_ready().connect("ann", "secret") as connection:
        connection.channel().queue_declare("orders", durable=True)
    publish(broker.connect("ann", "secret"), "", "orders")
    check("the default image delivers a message", receive(broker.connect("ann", "secret"), "orders") == b"tea")
    check("and stops on SIGTERM", broker.stop() == 0, broker.log())
    return broker


def check_testcontainers(workspace):
    """Uses the variables, log lines and commands of the modules for Java and Go."""
    directory = workspace.path / "testcontainers"
    directory.mkdir()
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=mq", "-keyout", directory / "key.pem", "-out", directory / "cert.pem")
    (directory / "key.pem").chmod(0o644)
    (directory / "custom.conf").write_text("listeners.ssl.default = 5671\nssl_options.certfile = /files/cert.pem\nssl_options.keyfile = /files/key.pem\n")
    broker = Container(workspace, directory, "rabbitmq", {
        "image": "rabbitmq", "ports": ["5671", "5672", "15672"], "volumes": ["./:/files:ro"],
        "environment": {"RABBITMQ_DEFAULT_PASS": "secret", "RABBITMQ_CONFIG_FILE": "/files/custom"}}).start().await_ready()
    check("the log has the line for TLS", "started TLS (SSL) listener on [::]:5671" in broker.log())
    for command in ("rabbitmq-plugins enable rabbitmq_shovel rabbitmq_stomp",
                    "rabbitmqadmin declare vhost name=test",
                    "rabbitmqadmin declare user name=ann password=a tags=",
                    "rabbitmqadmin declare permission vhost=test user=ann configure=.* write=.* read=.*",
                    "rabbitmqadmin --vhost=test declare exchange name=e type=fanout auto_delete=false internal=false durable=true arguments={}",
                    "rabbitmqadmin --vhost=test declare queue name=q",
                    "rabbitmqadmin --vhost=test declare binding source=e destination=q",
                    'rabbitmqadmin declare policy --vhost=test name=p pattern=q definition={"max-length":5}'):
        result = broker.execute(*command.split())
        check(command, result.returncode == 0, result)
    publish(broker.connect("ann", "a", "test"), "e", "")
    check("the new plugin's port refuses a client without credentials, because guest has another password",
          exchange_bytes(broker.address, 61613, b"CONNECT\naccept-version:1.2\nhost:/\n\n\0", b"ERROR"))

    kill(broker.process)
    with open(directory / "custom.conf", "a") as file:
        file.write("listeners.tcp = none\nssl_options.cacertfile = /files/cert.pem\nssl_options.depth = 1\n"
                   "ssl_options.verify = verify_peer\nssl_options.fail_if_no_peer_cert = true\n")
    broker.service["ports"].remove("5672")
    broker.start().await_ready()
    check("the settings of the module for Go leave only TLS", broker.execute("nc", "-z", "localhost", "5672").returncode == 1)

    kill(broker.process)
    (directory / "custom.conf").write_text("mqtt.exchange = devices\n")
    broker.environment["RABBITMQ_ENABLED_PLUGINS"] = "rabbitmq_mqtt"
    check("a setting that changes delivery stops the container",
          broker.start().process.wait(WORKLOAD_SECONDS) == 2 and "custom.conf:1: unsupported: mqtt.exchange" in broker.log(), broker.log())
    return broker


CHECKS = {each.__name__.removeprefix("check_").replace("_", "-"): each for each in (
    check_variables, check_definitions, check_health_check, check_plugins, check_mounts, check_setup_script, check_testcontainers,
    check_artemis, check_own_image)}


def run_checks(workspace, names):
    enter_private_network()
    for name in names:
        pathlib.Path("hosts").write_text(f"127.0.0.1 localhost {os.uname().nodename}\n")
        CHECKS[name](workspace).remove()


def main():
    parser = argparse.ArgumentParser("test/run stand-in", description=__doc__)
    parser.add_argument("--home", type=lambda path: pathlib.Path(path).resolve(),
                        help="an unpacked Linux archive (default: that of dist/release, which runs if a source has changed)")
    home = parser.parse_args().home
    if os.geteuid():
        sys.exit("Missing prerequisite: root, for the containers and their network")
    require("'.ci/run release' installs it", "buildah", "debootstrap", "ip", "openssl", "curl")
    with Workspace("stand-in") as workspace:
        home = home or unpack_release()
        build_base(workspace, home)
        for name, target in IMAGES.items():
            build_image(home, f"localhost/{name}", f"--target={target}")
        run_checks(workspace, CHECKS)


if __name__ == "__main__":
    main()
