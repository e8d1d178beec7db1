"""Builds the image with Buildah, and runs pods from their specifications in place of a kubelet."""

import base64
import contextlib
import ctypes
import fcntl
import functools
import itertools
import json
import os
import pathlib
import shutil
import ssl

from support import CACHE, ROOT, SMALL_JVM, http, kill, run

IMAGE = "localhost/sluicemq"
GATEWAY = "10.0.0.1"
CLONE_NEWNET = 0x40000000

_networks = itertools.count(1)


@functools.cache
def has_overlay():
    """Without an overlay file system, Buildah copies the whole image for each layer and container."""
    return ("overlay" in pathlib.Path("/proc/filesystems").read_text()
            and run("stat", "--file-system", "--format=%T", ".").strip() in ("ext2/ext3", "xfs", "btrfs"))


def buildah(*arguments):
    storage = pathlib.Path("storage").resolve()
    driver = ["--storage-driver=overlay", "--storage-opt=overlay.skip_mount_home=true"] if has_overlay() else ["--storage-driver=vfs"]
    return ["buildah", "--root", storage / "root", "--runroot", storage / "run", *driver, *arguments]


def create_container(name, image):
    """Returns the configuration of the image."""
    run(*buildah("from", "--pull-never", "--name", name, image))
    run(*buildah("mount", name))  # here, so that the commands in their own namespaces share one mount
    config = json.loads(run(*buildah("inspect", name)))["Docker"]["config"]
    # Buildah chooses at random between two mounts of one path, so the image's own volumes are removed.
    run(*buildah("config", *(f"--volume={path}-" for path in config["Volumes"]), name))
    return config


@contextlib.contextmanager
def shared_files_lock():
    """Two campaigns can run at once, and both create the release and the Debian tree if these are missing."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / "sluicemq-containers.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@shared_files_lock()
def unpack_release():
    archives = lambda: list((ROOT / "target/artifacts").glob("*-linux-*.tar.gz"))
    sources = run("git", "ls-files", "-z", ":!docs", ":!test", ":!*.md", cwd=ROOT).strip("\0").split("\0")
    if not archives() or archives()[0].stat().st_mtime < max((ROOT / each).stat().st_mtime for each in sources):
        run(ROOT / "dist/release")
    (home := pathlib.Path("storage/home").resolve()).mkdir(parents=True)
    run("tar", "-xzf", archives()[0], "--strip-components=1", "-C", home)
    return home


@shared_files_lock()
def build_base(workspace, home):
    """Builds the replacement of the base image: Debian with the runtime of an installation."""
    debian = CACHE / "sluicemq-debian"
    if not debian.exists():
        mirror, suite = run("apt-get", "indextargets", "--format", "$(REPO_URI) $(RELEASE)", "Label: Debian").split()[:2]
        partial = debian.with_suffix(".new")
        shutil.rmtree(partial, ignore_errors=True)
        run("debootstrap", "--variant=minbase", "--include=curl", suite, partial, mirror)
        partial.rename(debian)
    workspace.callback(shutil.rmtree, "storage")
    workspace.callback(run, *buildah("rm", "--all"))
    run(*buildah("from", "--name", "base", "scratch"))
    root = run(*buildah("mount", "base")).strip()
    run("cp", "-a", f"{debian}/.", root)
    run("cp", "-a", home / "runtime", f"{root}/opt/java")
    run(*buildah("commit", "--rm", "base", "localhost/base"))


def build_image(home, tag, *options):
    """Builds the Dockerfile of an installation."""
    run(*buildah("build", "--isolation", "chroot", "--format", "docker", "--pull-never", "--from", "localhost/base",
                 "--file", home / "extras/docker/Dockerfile", "--tag", tag, f"--layers={has_overlay()}", *options, home))


def enter_private_network():
    """Disconnects this process and its future children from the machine's network, and creates a bridge for the pods."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "cannot create a network namespace")
    run("ip", "-batch", "-", input=f"link set lo up\nlink add pods address 02:00:00:00:00:01 type bridge\n"
                                   f"address add {GATEWAY}/24 dev pods\nlink set pods up\n")


def new_network(workspace):
    """Creates a network namespace on the bridge, and returns its file and its address."""
    number = next(_networks)
    name, address = f"sluicemq-{os.getpid()}-{number}", f"10.0.0.{number + 1}"
    run("ip", "netns", "add", name)
    workspace.callback(run, "ip", "netns", "delete", name)
    run("ip", "link", "add", f"pod{number}", "up", "master", "pods", "type", "veth", "peer", "eth0", "netns", name)
    run("ip", "-netns", name, "-batch", "-", input=f"link set lo up\naddress add {address}/24 dev eth0\nlink set eth0 up\n")
    return f"/run/netns/{name}", address


class Pod:
    def __init__(self, workspace, release, manifest):
        self.workspace, self.release, self.spec = workspace, release, manifest["spec"]
        self.name = manifest["metadata"]["name"]
        self.network, self.address = new_network(workspace)
        self.id = f"{release.namespace}-{self.name}"
        self.volumes = workspace.path / "storage" / self.id
        self.processes = []
        with open("hosts", "a") as hosts:
            print(self.address, f"{self.spec['hostname']}.{self.spec['subdomain']}.{release.namespace}.svc", file=hosts)
        self.image = create_container(self.id, self.spec["containers"][0]["image"])

    def secret(self, name):
        return {key: base64.b64decode(value) for key, value in self.release.get("secret", name)["data"].items()}

    def update_volumes(self):
        for volume in self.spec["volumes"]:
            directory = self.volumes / volume["name"]
            directory.mkdir(parents=True, exist_ok=True)
            os.chown(directory, 0, self.spec["securityContext"]["fsGroup"])
            directory.chmod(0o2775)
            if "secret" in volume:
                for key, content in self.secret(volume["secret"]["secretName"]).items():
                    (partial := directory / ".partial").write_bytes(content)
                    partial.chmod(volume["secret"]["defaultMode"])
                    partial.rename(directory / key)

    def value(self, variable):
        if "value" in variable:
            return variable["value"]
        if variable["valueFrom"].get("fieldRef", {}).get("fieldPath") == "metadata.name":
            return self.name
        reference = variable["valueFrom"]["secretKeyRef"]
        return self.secret(reference["name"])[reference["key"]].decode()

    def command(self, container, *command):
        options = ["--isolation=chroot", "--no-hosts", "--cap-drop=ALL", f"--env=JAVA_OPTS={SMALL_JVM}",
                   "--user={runAsUser}:{runAsGroup}".format(**self.spec["securityContext"]),
                   f"--volume={self.workspace.path}/hosts:/etc/hosts:ro"]
        options += [f"--env={each['name']}={self.value(each)}" for each in container["env"]]
        options += [f"--volume={self.volumes / each['name']}:{each['mountPath']}:{'ro' if each.get('readOnly') else 'rw'}"
                    for each in container["volumeMounts"]]
        # The end of a PID namespace kills all processes of the container.
        return ["nsenter", f"--net={self.network}", "unshare", "--pid", "--kill-child", "--mount-proc",
                *buildah("run", *options, self.id, "--", *command)]

    def start(self):
        self.update_volumes()
        self.processes = [
            self.workspace.start(f"{self.id}-{each['name']}",
                                 *self.command(each, *each.get("command", self.image["Entrypoint"] + each.get("args", self.image["Cmd"]))))
            for each in self.spec["containers"]]

    def kill(self):
        for process in self.processes:
            kill(process)

    def lose_volume(self):
        (self.volumes / "data").rename(self.volumes / "lost")

    def execute(self, *command):
        return run(*self.command(self.spec["containers"][0], *command))

    def url(self, probe="readinessProbe"):
        container = self.spec["containers"][0]
        request = container[probe]["httpGet"]
        port = next(each["containerPort"] for each in container["ports"] if each["name"] == request["port"])
        return f"{request['scheme'].lower()}://{self.address}:{port}"

    def probe(self, name):
        if any(process.poll() is not None for process in self.processes):
            raise SystemExit(f"FAILED: a container of {self.id} has exited; see its log")
        # Like a kubelet, this does not verify the certificate.
        return http(self.url(name) + self.spec["containers"][0][name]["httpGet"]["path"], tls=ssl._create_unverified_context())
