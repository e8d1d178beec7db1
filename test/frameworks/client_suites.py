"""Runs the integration tests of other projects, unchanged, and compares their results with expected-failures.txt."""

import contextlib
import os
import signal
import subprocess
import sys
from collections import Counter
from dataclasses import dataclass
from xml.etree import ElementTree

from applications import download, require
from harness import HERE, WORKLOAD_SECONDS, expect, free_ports

# The first two supply the dependencies of the newer versions that are downloaded.
# Without tblib, Celery's test worker stops forwarding its log at the first traceback, which fails later tests.
PREREQUISITES = ["python3-celery", "python3-oslo.messaging", "python3-pytest", "python3-pytest-subtests",
                 "python3-pytest-timeout", "python3-pytest-rerunfailures", "python3-testscenarios", "python3-pydantic",
                 "python3-cryptography", "python3-redis", "python3-tblib", "redis-server", "openssl"]


@dataclass(frozen=True)
class Suite:
    source: str
    """The directory of the Debian source package."""
    arguments: list
    min_passed: int
    """Tests skip themselves when they find no broker, which must not count as a success."""

    def run(self, environment, **variables):
        for package in PREREQUISITES:
            require(package)
        root = download("client-suites")
        source = root / self.source
        report = environment.directory / "results.xml"
        libraries = f"{source}:{root}/usr/lib/python3/dist-packages:{HERE}"
        command = [sys.executable, "-m", "pytest", "-v", "-p", "no:cacheprovider", f"--junitxml={report}",
                   f"--rootdir={source}", f"--timeout={WORKLOAD_SECONDS}",
                   *(each.format(source=source) for each in self.arguments)]
        with open(environment.directory / "pytest.log", "w") as log:
            # Celery's workers can outlive pytest, so the whole process group is killed.
            process = subprocess.Popen(
                command, cwd=environment.directory, stdout=log, stderr=log, start_new_session=True,
                env=environment.variables(PYTHONPATH=libraries, RABBITMQ_HOST="127.0.0.1",
                                          RABBITMQ_5672_TCP=str(environment.port), **variables))
            try:
                expect(process.wait() in (0, 1) and report.exists(), f"pytest exited with status {process.returncode}")
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
        self.check(environment, read_results(report))

    def check(self, environment, results):
        expected = expected_failures(environment.name)
        failed = {name for name, result in results.items() if result == "failed"}
        problems = [f"unexpected failure: {name}" for name in sorted(failed - expected)]
        problems += [f"expected to fail, but {results.get(name, 'not run')}: {name}" for name in sorted(expected - failed)]
        counts = Counter(results.values())
        if counts["passed"] < self.min_passed:
            problems.append(f"{counts['passed']} tests passed, but at least {self.min_passed} must")
        expect(not problems, "\n  ".join(["the results differ from expected-failures.txt", *problems]))
        environment.passed(f"{counts['passed']} passed, {len(failed)} failed as expected, "
                           f"{counts['skipped']} skipped or marked as failing by the suite, "
                           f"{environment.log('pytest').count(' RERUN')} attempts repeated by the suite")


def read_results(report):
    """A test has several elements if it has subtests, or if its teardown fails."""
    results = {}
    for case in ElementTree.parse(report).iter("testcase"):
        name = f"{case.get('classname').rpartition('.')[2]}.{case.get('name')}"
        tags = {child.tag for child in case}
        if results.get(name) != "failed":
            results[name] = "failed" if tags & {"failure", "error"} else "skipped" if "skipped" in tags else "passed"
    return results


def expected_failures(suite):
    names = set()
    for line in (HERE / "expected-failures.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            fields = [field.strip() for field in line.split("|")]
            expect(len(fields) == 3 and all(fields) and fields[0] in SUITES, f"expected SUITE | TEST | REASON: {line}")
            if fields[0] == suite:
                names.add(fields[1])
    return names


def create_certificates(directory):
    """The source package omits the certificates that the tests name. The CA has not signed the broken one."""
    directory.mkdir(parents=True)
    signed = ["-CA", "ca_certificate.pem", "-CAkey", "ca_key.pem", "-addext", "basicConstraints=CA:FALSE",
              "-addext", "subjectAltName=IP:127.0.0.1"]
    for name, suffix, options in ("ca", "", []), ("server", "", signed), ("client", "", signed), ("client", "_broken", []):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj", f"/CN={name}",
                        "-keyout", f"{name}_key{suffix}.pem", "-out", f"{name}_certificate{suffix}.pem", *options],
                       cwd=directory, check=True, capture_output=True)


def py_amqp(environment):
    certificates = environment.directory / "t" / "certs"
    create_certificates(certificates)
    [tls_port] = free_ports(1)
    settings = {"amqp.port": environment.port, "amqps.port": tls_port, "amqps.tls.client-auth": "required",
                "amqps.tls.certificate": certificates / "server_certificate.pem",
                "amqps.tls.key": certificates / "server_key.pem",
                "amqps.tls.client-ca": certificates / "ca_certificate.pem"}
    environment.kill("broker")
    environment.start_broker(*(f"--set=listeners.{key}={value}" for key, value in settings.items()))
    # The two tests of default certificates connect to a public web server instead of a broker.
    Suite("python-amqp", ["{source}/t/integration/test_rmq.py", "-k", "not default_certs"], 21).run(
        environment, RABBITMQ_5671_TCP=str(tls_port))


def kombu(environment):
    Suite("kombu", ["{source}/t/integration/test_py_amqp.py", "-E", "py-amqp"], 41).run(environment)


def celery(environment):
    """Redis stores the results, because the chords and most assertions of the suite need it."""
    require("redis-server")
    [port] = free_ports(1)
    environment.start("redis", ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""])
    environment.wait_for("Redis", lambda: "Ready to accept" in environment.log("redis"), True)
    # The other modules exchange no messages with the broker.
    modules = [f"{{source}}/t/integration/test_{name}.py" for name in ("canvas", "inspect", "security", "tasks")]
    Suite("celery", ["-p", "celery.contrib.pytest", *modules], 200).run(
        environment, TEST_BROKER=f"pyamqp://127.0.0.1:{environment.port}", TEST_BACKEND=f"redis://127.0.0.1:{port}",
        REDIS_HOST="127.0.0.1", REDIS_PORT=str(port), C_FORCE_ROOT="1", WORKER_LOGLEVEL="INFO")


def oslo_messaging(environment):
    url = f"rabbit://guest:guest@127.0.0.1:{environment.port}/"
    tests = "{source}/oslo_messaging/tests/functional"
    # The omitted module starts its own cluster of RabbitMQ, and the omitted class a metrics server on a fixed port.
    arguments = ["-p", "pytest_scenarios", tests, f"--ignore={tests}/test_rabbitmq.py", "-k", "not MetricsTestCase"]
    Suite("python-oslo.messaging", arguments, 30).run(environment, RPC_TRANSPORT_URL=url, NOTIFY_TRANSPORT_URL=url)


SUITES = {"py-amqp-suite": py_amqp, "kombu-suite": kombu, "oslo-suite": oslo_messaging, "celery-suite": celery}
