"""A Helm release of the chart in the test cluster."""

import base64
import json
from pathlib import Path
from typing import Any

import image
from common import CHART, attempt, expect, expect_equal, run, wait_until
from demo import TIME_ZONE, Cli

NAMESPACE = "test"
TIMEOUT = "--timeout=8m"
# Everything else has its default, security included. Small requests let all pods fit on one node.
VALUES = [
    f"image.repository={image.REPOSITORY},image.tag={image.TAGS[0]},image.pullPolicy=Never",
    f"timezone={TIME_ZONE},worker.resources.limits.memory=1Gi",
    "coordinator.resources.requests.cpu=100m,coordinator.resources.requests.memory=256Mi",
    "worker.resources.requests.cpu=100m,worker.resources.requests.memory=256Mi",
    "worker.resources.requests.ephemeral-storage=64Mi",
]


def kubectl(*arguments: str, stdin: str = "") -> str:
    return run("kubectl", f"--namespace={NAMESPACE}", *arguments, stdin=stdin)


def get(*arguments: str) -> Any:
    return json.loads(kubectl("get", *arguments, "--output=json"))


def create_namespace() -> None:
    """Creates a namespace that admits only pods that meet the `restricted` standard."""
    if attempt("kubectl", "get", "namespace", NAMESPACE).returncode != 0:
        kubectl("create", "namespace", NAMESPACE)
        kubectl("label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted")


def create_claim(name: str) -> None:
    spec = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}}
    kubectl("apply", "--filename=-", stdin=json.dumps(claim | {"spec": spec}))


class Release:
    """The name must contain `tagma`, so that it is also the prefix of the resources."""

    def __init__(self, name: str, program: Path, work: Path) -> None:
        self.name, self.program = name, program
        self.target = f"{name}.{NAMESPACE}.svc.cluster.local:7700"
        self.ca_file, self.token_file = work / f"{name}.crt", work / f"{name}.token"
        self.selector = f"--selector=app.kubernetes.io/instance={name}"
        environment = {
            "TAGMA_ENDPOINT": f"https://{self.target}",
            "TAGMA_CA_CERT": str(self.ca_file),
            "TAGMA_TOKEN_FILE": str(self.token_file),
        }
        self.tagma = Cli(program, environment)

    def helm(self, command: str, *arguments: str | Path) -> list[str]:
        return ["helm", command, f"--namespace={NAMESPACE}", self.name, *map(str, arguments)]

    def install(self, *values: str) -> None:
        create_namespace()
        flags = [f"--set={value}" for value in [*VALUES, *values]]
        run(*self.helm("install", CHART, *flags, "--wait", TIMEOUT))
        self.ca_file.write_bytes(self.secret("tls", "ca.crt"))
        self.token_file.write_bytes(self.secret("admin", "token"))
        run(*self.helm("test"))

    def upgrade_command(self, values: str) -> list[str]:
        return self.helm("upgrade", CHART, "--reuse-values", f"--set={values}", "--wait", TIMEOUT)

    def uninstall(self) -> None:
        run(*self.helm("uninstall", "--ignore-not-found"))
        kubectl("delete", "pods", self.selector, "--grace-period=1")

    def secret(self, suffix: str, key: str) -> bytes:
        return base64.b64decode(get("secret", f"{self.name}-{suffix}")["data"][key])

    def secrets(self) -> dict[str, Any]:
        items = get("secrets", self.selector)["items"]
        return {secret["metadata"]["name"]: secret["data"] for secret in items}

    def pods(self) -> dict[str, Any]:
        """The server pods by name."""
        items = get("pods", f"{self.selector},app.kubernetes.io/component!=job")["items"]
        return {pod["metadata"]["name"]: pod for pod in items}

    def pod_ids(self) -> dict[str, str]:
        return {name: pod["metadata"]["uid"] for name, pod in self.pods().items()}

    def coordinator_ids(self) -> dict[str, int]:
        """The Raft ID of each coordinator pod."""
        nodes = self.tagma("cluster", "status")["nodes"]
        return {pod_of(node["address"]): node["id"] for node in nodes if node["membership"]}

    def leader(self) -> str:
        return pod_of(self.tagma("cluster", "status")["leader_address"])

    def back_up(self) -> None:
        job = f"{self.name}-backup-now"
        kubectl("delete", "job", job, "--ignore-not-found")
        kubectl("create", "job", job, f"--from=cronjob/{self.name}-backup")
        kubectl("wait", f"job/{job}", "--for=condition=Complete", TIMEOUT)

    def expect_no_restarts(self) -> None:
        for name, pod in self.pods().items():
            for container in pod["status"].get("containerStatuses", []):
                expect(container["restartCount"] == 0, f"{name} died: {container['lastState']}")

    def wait_for_size(self, coordinators: int, workers: int) -> None:
        """Waits until exactly these pods exist, are ready, and are live members of the cluster."""
        voters = [f"{self.name}-coordinator-{ordinal}" for ordinal in range(coordinators)]
        names = voters + [f"{self.name}-worker-{ordinal}" for ordinal in range(workers)]

        def check() -> None:
            pods = self.pods()
            expect_equal(sorted(pods), names, "pods")
            for name, pod in pods.items():
                conditions = {c["type"]: c["status"] for c in pod["status"].get("conditions", [])}
                expect(conditions.get("Ready") == "True", f"{name} is not ready")
            status = self.tagma("cluster", "status")
            nodes = status["nodes"]
            members = sorted((pod_of(n["address"]), n["alive"], n["membership"]) for n in nodes)
            expected = [(name, True, "voter" if name in voters else None) for name in names]
            expect_equal(members, expected, "members")
            for shard in status["shards"]:
                serving = [holder for holder in shard["holders"] if holder["applied_index"]]
                expect_equal(len(serving), min(2, workers), f"holders of shard {shard['shard']}")

        wait_until(check, 180)
        self.expect_no_restarts()


def pod_of(url: str) -> str:
    return url.removeprefix("https://").split(".")[0]
