"""The `chart` suite: checks of deploy/ and the release workflow that need no cluster."""

import base64
import functools
import json
import os
import re
import shutil
import sys
import tempfile
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from common import (
    CHART,
    ROOT,
    TESTS,
    attempt,
    expect,
    expect_equal,
    expect_rejection,
    run,
    run_tests,
)

Manifests = dict[str, Any]

# Also keeps the suite fast: generating keys takes most of the time of rendering.
OWN_SECRETS = (
    "identityKey.existingSecret=key,auth.existingSecret=admin,"
    "tls.existingSecret=client,internalTls.existingSecret=node"
)
EVERYTHING = (
    "store.url=s3://data/tagma,s3.region=eu-west-1,s3.pathStyle=true,s3.existingSecret=aws,"
    "backup.enabled=true,backup.url=s3://backups/new,restore.url=s3://backups/old,"
    "restore.at=12345678,ingress.enabled=true,ingress.host=tagma.example.com,"
    "console.ingress.enabled=true,console.ingress.host=console.example.com,"
    "console.publicIngress.enabled=true,console.publicIngress.host=t.example.com,"
    "s3.encryption=kms:alias/k,backup.maxAge=30d,restore.erasuresUrl=s3://data/old,"
    "restore.erasuresClaim=old,coordinator.requireSeparateNodes=true,"
    "monitoring.serviceMonitor.enabled=true,monitoring.prometheusRule.enabled=true,"
    "monitoring.dashboard.enabled=true,image.pullSecrets={registry},"
    "networkPolicy.clientsFrom[0].podSelector.matchLabels.app=crm,"
    "coordinator.nodeSelector.disk=ssd,worker.podLabels.team=data,jobs.podAnnotations.a=b"
)
OPEN = "auth.enabled=false,tls.enabled=false,internalTls.enabled=false"
ZONE = "timezone=Asia/Shanghai"
RESTORE = "restore.url=s3://backups/old,identityKey.existingSecret=key"
REJECTIONS = {
    "workers.replicas=3": "workers",
    "worker.replica=3": "replica",
    "worker.replicas=0": "replicas",
    "mode=ha": "mode",
    "timezone=": "timezone is required",
    "store.url=/mnt/tagma": "url",
    "coordinator.persistence.size=20GB": "size",
    "coordinator.replicas=4": "must be odd",
    "internalTls.enabled=false": "auth.enabled requires internalTls.enabled",
    "internalTls.existingSecret=client": "must differ",
    "store.url=s3://a,store.existingClaim=b": "only one of store.url",
    "backup.enabled=true": "requires a backup location",
    "restore.url=s3://a,identityKey.existingSecret=": "original cluster's identity key",
    RESTORE: "set store.url or store.existingClaim",
    f"{RESTORE},store.url=s3://a,backup.enabled=true,backup.url=s3://backups/old": "its own backup",
    "recover.cluster=a": "lost cluster's key and store",
    "recover.diskClaim=a": "requires recover.cluster",
    f"{EVERYTHING},recover.cluster=a": "only one of recover and restore",
    "ingress.enabled=true": "requires ingress.host",
    "console.ingress.enabled=true": "requires console.enabled and console.ingress.host",
    f"{EVERYTHING},console.ingress.host=tagma.example.com": "must differ from ingress.host",
    f"{EVERYTHING},console.publicIngress.host=console.example.com": "hosts of the other Ingresses",
    f"{EVERYTHING},{OPEN}": "requires console.enabled, auth.enabled",
    "image.digest=latest": "digest",
    "s3.encryption=rot13": "encryption",
    "backup.maxAge=month": "maxAge",
    "worker.scratchSizeLimit=17G": "must exceed the workers' sql-spill (16GiB)",
    "worker.config.sql-spill=1TiB": "must exceed the workers' sql-spill (1TiB)",
    "channels.hosts={https://a.com}": "hosts",
    "auth.trustedProxies={proxy.example.com}": "trustedProxies",
    "auth.trustedProxies={0.0.0.0/0}": "trustedProxies",
    "coordinator.config.trusted-proxies=10.0.0.1": "which the chart sets",
    "console.port=7700": "must differ from service.port",
    "postgres.enabled=true,postgres.port=7780": "postgres.port must differ",
    "coordinator.config.postgres=0.0.0.0:1": "which the chart sets",
    "coordinator.config.http=off": "which the chart sets",
    "coordinator.shutdownDelaySeconds=45": "terminationGracePeriodSeconds must be",
    "worker.config.store=/tmp": "which the chart sets",
    f"fullnameOverride={'a' * 41}": "at most 40",
}
ALERTS = CHART / "files/alerts.yaml"


def template(*values: str) -> list[str]:
    values = (ZONE, *values)
    return ["helm", "template", "tagma", str(CHART), "-n", "ns", *(f"--set={v}" for v in values)]


@functools.cache
def render(*values: str) -> Manifests:
    """Returns the manifests by `Kind/name`."""
    documents = filter(None, yaml.safe_load_all(run(*template(*values))))
    return {f"{one['kind']}/{one['metadata']['name']}": one for one in documents}


def find(tree: Any, key: str) -> Iterator[Any]:
    """Yields every mapping in a document that has the key."""
    if isinstance(tree, dict) and key in tree:
        yield tree
    if isinstance(tree, dict | list):
        for child in tree.values() if isinstance(tree, dict) else tree:
            yield from find(child, key)


def arguments(manifests: Manifests, name: str) -> list[str]:
    return [flag for container in find(manifests[name], "args") for flag in container["args"]]


def helm_lint() -> None:
    run("helm", "lint", "--strict", CHART, "--set", f"{ZONE},{OWN_SECRETS},{EVERYTHING}")
    version = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    expect_equal([chart["version"], chart["appVersion"]], [version] * 2, "the chart's versions")


def defaults_are_secure() -> None:
    manifests = render()
    for role, flags in [("coordinator", {"--auth", "--tls-cert"}), ("worker", set())]:
        given = {flag.split("=")[0] for flag in arguments(manifests, f"StatefulSet/tagma-{role}")}
        expect(given >= flags | {"--internal-tls-ca"}, f"the {role} has only {given}")
    client, node = manifests["Secret/tagma-tls"], manifests["Secret/tagma-internal-tls"]
    expect(client["data"]["ca.crt"] != node["data"]["ca.crt"], "clients and nodes share a CA")
    key = manifests["Secret/tagma-identity"]["data"]["identity.key"]
    expect_equal(len(base64.b64decode(key)), 32, "bytes in the identity key")
    for name, manifest in manifests.items():
        if manifest["kind"] in ("Secret", "PersistentVolumeClaim"):
            policy = manifest["metadata"]["annotations"]["helm.sh/resource-policy"]
            expect_equal(policy, "keep", f"resource policy of {name}")
    mounted = {volume["secretName"] for volume in find(manifests, "secretName")}
    expect(not any(name.endswith("-ca") for name in mounted), "a pod mounts the key of a CA")


def pods_are_restricted_and_mount_what_exists() -> None:
    variants = [(), (OWN_SECRETS, EVERYTHING), (OWN_SECRETS, "mode=single"), (OPEN,)]
    for values in variants:
        manifests = render(*values)
        for pod in find(manifests, "containers"):
            expect(pod["securityContext"]["runAsNonRoot"], "a pod may run as root")
            expect_equal(pod["enableServiceLinks"], False, "enableServiceLinks")
            volumes = {volume["name"] for volume in pod["volumes"] or []} | {"data"}
            for container in find(pod, "image"):
                expect(container["securityContext"]["readOnlyRootFilesystem"], "a writable root")
                mounts = container["volumeMounts"] or []
                expect({mount["name"] for mount in mounts} <= volumes, f"{mounts} in {values}")
                settings = json.dumps([container["args"], container.get("env")])
                for path in re.findall(r'[="](/[^"]+)', settings):
                    is_mounted = any(path.startswith(mount["mountPath"]) for mount in mounts)
                    expect(is_mounted, f"{path} is not mounted with {values}")
        used = {volume["secretName"] for volume in find(manifests, "secretName")}
        made = {name.removeprefix("Secret/") for name in manifests if name.startswith("Secret/")}
        if OWN_SECRETS in values:
            expect_equal(made, set(), "generated Secrets")
        expect(used <= (made or {"key", "admin", "client", "node"}), f"{used} with {values}")


def only_settings_restart_pods() -> None:
    def templates(*values: str) -> list[Any]:
        manifests = render(OWN_SECRETS, *values)
        roles = ["coordinator", "worker"]
        return [manifests[f"StatefulSet/tagma-{role}"]["spec"]["template"] for role in roles]

    scaled = "coordinator.replicas=5,worker.replicas=7,replication=3"
    expect_equal(templates(scaled), templates(), "pod templates after scaling")
    peers = render(OWN_SECRETS, scaled)["ConfigMap/tagma-peers"]["data"]["peers"].split(",")
    last = "5=https://tagma-coordinator-4.tagma-coordinator.ns.svc.cluster.local:7710"
    expect_equal(peers[4:], [last], "the last peer")
    changed = zip(templates("worker.config.sql-time=5m"), templates(), strict=True)
    expect_equal([new != old for new, old in changed], [False, True], "restarts for a setting")


def optional_parts_render() -> None:
    manifests = render(OWN_SECRETS, EVERYTHING)
    for name in ["StatefulSet/tagma-worker", "CronJob/tagma-backup", "Job/tagma-restore"]:
        flags = set(arguments(manifests, name))
        bucket = {"--s3-region=eu-west-1", "--s3-path-style", "--s3-encryption=kms:alias/k"}
        expect(flags >= bucket, f"{name} has only {flags}")
        secrets = [source["secretRef"]["name"] for source in find(manifests[name], "secretRef")]
        expect_equal(secrets, ["aws"], f"credentials of {name}")
    expect("--at=12345678" in arguments(manifests, "Job/tagma-restore"), "restore.at is lost")
    expect("PersistentVolumeClaim/tagma-store" not in manifests, "a claim beside a bucket")
    rules = manifests["PrometheusRule/tagma"]["spec"]
    expect_equal(rules, yaml.safe_load(ALERTS.read_text()), "the PrometheusRule")
    dashboard = json.loads(manifests["ConfigMap/tagma-dashboard"]["data"]["tagma.json"])
    expect_equal(dashboard["uid"], "tagma", "the dashboard")
    host = manifests["Ingress/tagma"]["spec"]["rules"][0]["host"]
    expect_equal(host, "tagma.example.com", "the host of the Ingress")
    single = render(OWN_SECRETS, "mode=single")
    workloads = [name for name in single if name.startswith(("StatefulSet/", "Job/"))]
    expect_equal(workloads, ["StatefulSet/tagma-coordinator"], "workloads in single mode")


def the_console_is_exposed_and_can_be_turned_off() -> None:
    def http_flags(manifests: Manifests) -> list[str]:
        flags = arguments(manifests, "StatefulSet/tagma-coordinator")
        return [flag for flag in flags if flag.startswith(("--http", "--insecure"))]

    def client_ports(manifests: Manifests) -> list[list[int]]:
        rule = manifests["NetworkPolicy/tagma"]["spec"]["ingress"][1]
        owners = [manifests["Service/tagma"]["spec"], rule]
        return [[port["port"] for port in owner["ports"]] for owner in owners]

    manifests = render(OWN_SECRETS, EVERYTHING)
    expected = ["--http=0.0.0.0:7780", "--http-url=https://console.example.com"]
    expected.append("--http-hosts=t.example.com")
    expect_equal(http_flags(manifests), expected, "the console's flags")
    expect_equal(client_ports(manifests), [[7700, 7780]] * 2, "ports for clients")
    for name, port, protocol in [("tagma", "grpc", "GRPCS"), ("tagma-console", "console", "HTTPS")]:
        ingress = manifests[f"Ingress/{name}"]
        backend = next(find(ingress, "service"))["service"]
        expect_equal(backend, {"name": "tagma", "port": {"name": port}}, f"the backend of {name}")
        used = ingress["metadata"]["annotations"]["nginx.ingress.kubernetes.io/backend-protocol"]
        expect_equal(used, protocol, f"the protocol of {name}")
    hosts = "--http-hosts=tagma,tagma.ns,tagma.ns.svc,tagma.ns.svc.cluster.local"
    expected = ["--insecure", "--http=0.0.0.0:7780", hosts]
    expect_equal(http_flags(render(OPEN)), expected, "flags without auth")
    without = render(OWN_SECRETS, "console.enabled=false")
    expect_equal(http_flags(without), ["--http=off"], "flags without the console")
    expect_equal(client_ports(without), [[7700]] * 2, "ports without the console")


def an_open_release_without_a_time_zone_still_upgrades() -> None:
    command = [*template(OPEN, "timezone=,console.enabled=false"), "--is-upgrade"]
    documents = filter(None, yaml.safe_load_all(run(*command)))
    manifests = {f"{one['kind']}/{one['metadata']['name']}": one for one in documents}
    flags = arguments(manifests, "StatefulSet/tagma-coordinator")
    expect({"--insecure", "--timezone=UTC"} <= set(flags), f"the coordinator has {flags}")
    insecure = {"name": "TAGMA_INSECURE", "value": "true"}
    for rendered, is_open in [(manifests, True), (render(OWN_SECRETS), False)]:
        worker = next(find(rendered["StatefulSet/tagma-worker"], "env"))
        expect_equal(insecure in worker["env"], is_open, "whether the worker's port is open")
        expect("--insecure" not in worker["args"], "an earlier worker rejects the flag")


def the_postgresql_port_is_off_unless_it_is_enabled() -> None:
    def flags(*values: str) -> list[str]:
        given = arguments(render(OWN_SECRETS, *values), "StatefulSet/tagma-coordinator")
        return sorted(flag for flag in given if flag.startswith(("--postgres", "--insecure")))

    expect("5432" not in json.dumps(list(find(render(OWN_SECRETS), "ports"))), "the port is open")
    expect_equal(flags(), [], "flags by default")
    on, listen = "postgres.enabled=true,postgres.port=15432", "--postgres=0.0.0.0:5432"
    expect_equal(flags(on), [listen], "flags with the port")
    for console in ["console.enabled=true", "console.enabled=false"]:
        expect_equal(flags(on, OPEN, console), ["--insecure", listen], f"flags with {console}")
    manifests = render(OWN_SECRETS, on)
    service = manifests["Service/tagma"]["spec"]
    port = {"name": "postgres", "port": 15432, "targetPort": "postgres"}
    expect(port in service["ports"], "the Service lacks the port")
    expect_equal(service["sessionAffinity"], "ClientIP", "the affinity for cancel requests")
    clients = manifests["NetworkPolicy/tagma"]["spec"]["ingress"][1]
    expect({"port": 5432, "protocol": "TCP"} in clients["ports"], "the policy blocks the port")
    for role, expected in [("coordinator", [5432]), ("worker", [])]:
        ports = find(manifests[f"StatefulSet/tagma-{role}"], "containerPort")
        own = [one["containerPort"] for one in ports if one["name"] == "postgres"]
        expect_equal(own, expected, f"the port of a {role}")


def the_public_ingress_serves_only_public_paths() -> None:
    manifests = render(OWN_SECRETS, EVERYTHING)
    paths = [one["path"] for one in find(manifests["Ingress/tagma-public"], "path")]
    events = ["/v1", "/beacon/v1", "/sourceConfig", "/sa", "/sa.gif"]
    expect_equal(paths, ["/l", "/unsubscribe", "/callbacks", *events], "public paths")
    flags = arguments(manifests, "StatefulSet/tagma-coordinator")
    expect("--unsubscribe-url=https://t.example.com" in flags, "links use the console's host")


def images_volumes_and_nodes_can_be_constrained() -> None:
    def pod(role: str, *values: str) -> Any:
        return render(OWN_SECRETS, *values)[f"StatefulSet/tagma-{role}"]["spec"]["template"]["spec"]

    def limits(role: str, *values: str) -> dict[str, Any]:
        return {one["name"]: one["emptyDir"] for one in find(pod(role, *values), "emptyDir")}

    digest = "sha256:" + "a" * 64
    pinned = render(OWN_SECRETS, EVERYTHING, f"image.digest={digest},image.tag=v1")
    images = {container["image"] for container in find(pinned, "image")}
    expect_equal(images, {f"tagma@{digest}"}, "pinned images")
    scratch = {"data": {"sizeLimit": "20Gi"}, "tmp": {"sizeLimit": "1Gi"}}
    expect_equal(limits("worker"), scratch, "a worker's volumes")
    expect_equal(limits("coordinator"), {"tmp": {"sizeLimit": "16Gi"}}, "a coordinator's volumes")
    expect_equal(limits("worker", "worker.scratchSizeLimit=")["data"], {}, "no size limit")
    cached = pod("worker", "store.url=gs://a,worker.diskCache.volume.hostPath.path=/ssd")
    expect_equal([one["name"] for one in find(cached, "hostPath")], ["disk-cache"], "own volume")
    flags = [flag for flag in cached["containers"][0]["args"] if "disk-cache" in flag]
    expect_equal(flags, ["--disk-cache=16GiB", "--disk-cache-dir=/var/cache/tagma"], "the cache")
    expect_equal(limits("coordinator", "store.url=az://a,mode=single")["disk-cache"], {}, "single")
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    own = f"coordinator.affinity.podAntiAffinity.{required}[0].topologyKey=rack"
    rules = pod("coordinator", EVERYTHING, own)["affinity"]["podAntiAffinity"][required]
    keys = [rule["topologyKey"] for rule in rules]
    expect_equal(keys, ["rack", "kubernetes.io/hostname"], "anti-affinity")
    component = rules[1]["labelSelector"]["matchLabels"]["app.kubernetes.io/component"]
    expect_equal(component, "coordinator", "the pods that are kept apart")
    expect("affinity" not in pod("coordinator") | pod("worker", EVERYTHING), "an unasked affinity")


def workers_request_storage_that_a_small_node_has() -> None:
    bucket = "store.url=gs://a"
    for values, expected in [
        (bucket, "4Gi"),
        (f"{bucket},worker.resources.requests.ephemeral-storage=37Gi", "37Gi"),
    ]:
        pod = render(OWN_SECRETS, values)["StatefulSet/tagma-worker"]["spec"]["template"]["spec"]
        requests = pod["containers"][0]["resources"]["requests"]
        expect_equal(requests["ephemeral-storage"], expected, values)
        expect_equal(requests["memory"], "4Gi", "the other requests")


def a_recovery_names_the_cluster_that_it_fences() -> None:
    manifests = render(OWN_SECRETS, "store.url=s3://a,recover.cluster=t.old,recover.diskClaim=d")
    flags = set(arguments(manifests, "Job/tagma-restore"))
    expected = {"recover", "--yes", "--cluster=t.old", "--store=s3://a", "--disk=/mnt/disk"}
    expect(flags >= expected and "restore" not in flags, f"the recovery has {flags}")
    optional = {"--force", "--hold"}
    expect(not flags & optional, f"the recovery has {flags}")
    values = "store.url=s3://a,recover.cluster=t.old,recover.force=true,recover.hold=true"
    flags = set(arguments(render(OWN_SECRETS, values), "Job/tagma-restore"))
    expect(flags >= optional, f"the forced recovery of a copy has {flags}")


def erasures_reach_backups_and_restores() -> None:
    manifests = render(OWN_SECRETS, EVERYTHING)
    expect("--max-age=30d" in arguments(manifests, "CronJob/tagma-backup"), "no pruning")
    sources = {"--erasures=s3://data/old", "--erasures=/mnt/erasures"}
    expect(sources <= set(arguments(manifests, "Job/tagma-restore")), "a restore lacks erasures")
    # The store is a claim, so only the mirror needs the bucket's settings.
    values = "backup.enabled=true,backup.url=s3://b,s3.region=r,s3.existingSecret=aws"
    mirror = {"--erasure-log-mirror=s3://b", "--s3-region=r"}
    for role, more, is_mirrored in [
        ("coordinator", "backup.maxAge=1d", True),
        ("worker", "backup.maxAge=1d", False),
        ("coordinator", "backup.mirrorErasures=false", False),
    ]:
        manifests, name = render(OWN_SECRETS, values, more), f"StatefulSet/tagma-{role}"
        given = mirror & set(arguments(manifests, name))
        expect_equal(given, mirror if is_mirrored else set(), f"mirror flags of the {role}")
        expect_equal(any(find(manifests[name], "secretRef")), is_mirrored, "its credentials")


def channel_settings_reach_only_coordinators() -> None:
    values = "channels.hosts={*.a.com,b:25},channels.fileRoots={s3://c},channels.existingSecret=d"
    manifests = render(OWN_SECRETS, values)
    flags = ["hosts=*.a.com,b:25", "file-roots=s3://c", "secret-dirs=/etc/tagma/channels"]
    for role, expected in [("coordinator", flags), ("worker", [])]:
        name, prefix = f"StatefulSet/tagma-{role}", "--channel-"
        given = [flag for flag in arguments(manifests, name) if flag.startswith(prefix)]
        expect_equal(given, [prefix + flag for flag in expected], f"channel flags of the {role}")
        mounted = {volume["secretName"] for volume in find(manifests[name], "secretName")}
        expect_equal("d" in mounted, bool(expected), f"the channels' Secret in the {role}")


def proxies_are_trusted_only_behind_an_ingress_or_by_name() -> None:
    def trusted(*values: str, role: str = "coordinator") -> list[str]:
        flags = arguments(render(OWN_SECRETS, *values), f"StatefulSet/tagma-{role}")
        return [flag.split("=")[1] for flag in flags if flag.startswith("--trusted-proxies=")]

    private = ["10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10"]
    named = "auth.trustedProxies={10.2.0.0/16,fd00::1}"
    expect_equal(trusted(), [], "proxies without an Ingress")
    expect_equal(trusted(EVERYTHING), private, "proxies behind an Ingress")
    expect_equal(trusted(EVERYTHING, role="worker"), [], "proxies of a worker")
    expect_equal(trusted(EVERYTHING, "service.type=NodePort"), [], "proxies with a NodePort")
    expect_equal(trusted(EVERYTHING, named), ["10.2.0.0/16,fd00::1"], "named proxies")
    none = run(*template(OWN_SECRETS, EVERYTHING), "--set-json=auth.trustedProxies=[]")
    expect("--trusted-proxies" not in none, "an empty list trusts proxies")


def bad_values_are_rejected() -> None:
    for values, message in REJECTIONS.items():
        expect_rejection(attempt(*template(OWN_SECRETS, values)), message)


def alerts_are_tested_and_documented() -> None:
    run("promtool", "check", "rules", ALERTS)
    run("promtool", "test", "rules", TESTS / "alerts.yaml")
    rules = list(find(yaml.safe_load(ALERTS.read_text()), "alert"))
    names = [rule["alert"] for rule in rules]
    tests = yaml.safe_load((TESTS / "alerts.yaml").read_text())["tests"]
    expect_equal([test["name"] for test in tests], names, "tested alerts")
    entries = re.findall(r"^## (.*)", (ROOT / "docs/operate/runbook.md").read_text(), re.MULTILINE)
    expect_equal(entries, names, "runbook entries")
    for rule in rules:
        link = f"docs/operate/runbook.md#{rule['alert'].lower()}"
        expect_equal(rule["annotations"]["runbook"], link, "runbook link")


def dashboard_queries_parse() -> None:
    dashboard = json.loads((CHART / "files/dashboard.json").read_text())
    queries = [one["expr"].replace("$__rate_interval", "5m") for one in find(dashboard, "expr")]
    rules = [{"record": f"query{number}", "expr": query} for number, query in enumerate(queries)]
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory) / "rules.yaml"
        path.write_text(yaml.safe_dump({"groups": [{"name": "dashboard", "rules": rules}]}))
        expect(f"{len(rules)} rules found" in run("promtool", "check", "rules", path), "no rules")


def metrics_exist_in_the_code() -> None:
    sources = [
        path.read_text().split("#[cfg(test)]\nmod tests {")[0]
        for directory in ["coordinator", "worker", "proto", "crates"]
        for path in (ROOT / directory).rglob("*.rs")
        if "tests" not in str(path.relative_to(ROOT))
    ]
    defined = set(re.findall(r'"((?:tagma|process)_\w+)"', "".join(sources)))
    for path in [*(CHART / "files").iterdir(), ROOT / "docs/operate/runbook.md"]:
        used = set(re.findall(r"\b(?:tagma|process)_\w+", path.read_text())) - {"tagma_cluster"}
        unknown = {name for name in used if name.removesuffix("_bucket") not in defined}
        expect_equal(unknown, set(), f"undefined metrics in {path.name}")


def workflow_and_compose_file_are_valid() -> None:
    run("actionlint", *(ROOT / ".github/workflows").iterdir())
    check = ["docker-compose", f"--file={ROOT}/deploy/docker/compose.yaml", "config", "--quiet"]
    run(*check, env=os.environ | {"TAGMA_TIMEZONE": "UTC"})
    expect_rejection(attempt(*check, env=os.environ | {"TAGMA_TIMEZONE": ""}), "TAGMA_TIMEZONE")


def scripts_pass_their_linters() -> None:
    run("shellcheck", TESTS / "cluster.sh", ROOT / "deploy/site/build.sh")
    run("ruff", "check", cwd=ROOT)
    run("ruff", "format", "--check", cwd=ROOT)
    for scripts in [TESTS, ROOT / "xtask/peers", ROOT / "tests/e2e/streams/peers"]:
        run("mypy", ".", cwd=scripts)
    run("mypy", "--strict", ".", cwd=ROOT / "tests/e2e/import/generated")
    # MkDocs is installed only when the site is built.
    run("mypy", "--strict", "--ignore-missing-imports", ".", cwd=ROOT / "deploy/site")
    run("mypy", "--strict", ROOT / "deploy/package.py")


def the_python_client_and_the_test_scripts_pass_mypy() -> None:
    client, tests = ROOT / "clients/python", ROOT / "tests/e2e"
    protos = sorted(ROOT.glob("proto/tagma/**/*.proto"))
    with tempfile.TemporaryDirectory() as build:
        # The package as it is installed: its sources, and the stubs of the protos.
        shutil.copytree(client / "src/tagma", Path(build) / "tagma")
        outputs = [f"--{kind}_out={build}" for kind in ("pyi", "grpc_python")]
        protoc = [sys.executable, "-m", "grpc_tools.protoc", f"--proto_path={ROOT / 'proto'}"]
        run(*protoc, *outputs, *protos)
        typed_tests = [tests / "python/daily_work.py", *tests.glob("python/mcp_*.py")]
        typed_tests += [tests / "python/dlt_sources.py", *tests.glob("reference/*.py")]
        settings = f"--config-file={client / 'pyproject.toml'}"
        sources = [*Path(build).glob("tagma/*.py"), *Path(build).glob("tagma/dlt/*.py")]
        run("mypy", settings, *sources, *typed_tests, cwd=Path(build))


if __name__ == "__main__":
    checks = [
        helm_lint,
        defaults_are_secure,
        pods_are_restricted_and_mount_what_exists,
        only_settings_restart_pods,
        optional_parts_render,
        the_console_is_exposed_and_can_be_turned_off,
        an_open_release_without_a_time_zone_still_upgrades,
        the_postgresql_port_is_off_unless_it_is_enabled,
        the_public_ingress_serves_only_public_paths,
        images_volumes_and_nodes_can_be_constrained,
        workers_request_storage_that_a_small_node_has,
        a_recovery_names_the_cluster_that_it_fences,
        erasures_reach_backups_and_restores,
        channel_settings_reach_only_coordinators,
        proxies_are_trusted_only_behind_an_ingress_or_by_name,
        bad_values_are_rejected,
        alerts_are_tested_and_documented,
        dashboard_queries_parse,
        metrics_exist_in_the_code,
        workflow_and_compose_file_are_valid,
        scripts_pass_their_linters,
        the_python_client_and_the_test_scripts_pass_mypy,
    ]
    sys.exit(0 if run_tests(checks, stop_at_failure=False) else 1)
