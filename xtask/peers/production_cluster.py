"""The Helm chart's cluster as local processes, with its data and the usage of each step."""

import os
import shutil
import signal
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import grpc
import yaml

from bucket import CREDENTIALS, Bucket, Traffic, find_minio
from production_data import Answers, Orders, verify
from server import FLUSH_SECONDS, LOAD_FLAGS, Client, Server, free_addresses
from session import MIB, Session, heading, report
from usage import SAMPLE_SECONDS, Process, disk_bytes, repeating, wait_until
from wide import WIDE_TAGS, summary

VALUES = Path(__file__).parents[2] / "deploy/helm/tagma/values.yaml"
GIB = 1024 * MIB
# The caches of all workers share one disk with the store.
DISK_CACHE_MAX = 3 * GIB
# A larger file is deleted once it is loaded.
KEPT_FILE_MAX = 512 * MIB
PROGRESS_SECONDS = 30
# Nodes that share a few cores would take each other for dead with the defaults.
TIMEOUT_FLAGS = ["--election-timeout=2s", "--worker-timeout=10s"]
KEY_FLAGS = ["--kind=keyed", "--key=order_id", "--key-scope=table"]


def quantity(text: str) -> int:
    """The bytes of a Kubernetes quantity in Mi or Gi."""
    return int(text[:-2]) * {"Mi": MIB, "Gi": GIB}[text[-2:]]


@dataclass(frozen=True)
class Role:
    replicas: int
    memory_bytes: int
    # Further settings, by flag name.
    config: dict[str, Any]

    @classmethod
    def of(cls, values: dict[str, Any]) -> "Role":
        memory = quantity(values["resources"]["limits"]["memory"])
        return cls(values["replicas"], memory, values["config"])


@dataclass(frozen=True)
class Layout:
    name: str
    shards: int
    replication: int
    coordinator: Role
    worker: Role
    disk_cache_mib: int
    has_bucket: bool = True

    @classmethod
    def of_chart(cls) -> "Layout":
        values = yaml.safe_load(VALUES.read_text())
        roles = (Role.of(values["coordinator"]), Role.of(values["worker"]))
        disk_cache = quantity(values["worker"]["diskCache"]["size"].removesuffix("B"))
        disk_cache = min(disk_cache, DISK_CACHE_MAX) // MIB
        return cls("chart", values["shards"], values["replication"], *roles, disk_cache)


class Cluster(Server):
    """Its client is connected to one coordinator, and its commands may use any."""

    def __init__(self, session: Session, dataset: Orders, layout: Layout) -> None:
        super().__init__(layout.name, Path(session.program), dataset, None)
        self.folder = dataset.folder / layout.name
        self.dataset = dataset
        self.answers = Answers(dataset)
        self.layout = layout
        self.postgres = ""
        self.last_run = 0
        self.coordinators: list[Process] = []
        self.workers: list[Process] = []
        self._endpoints: list[str] = []
        self._bucket: Bucket | None = None
        self._peak_disk_bytes = 0

    @property
    def processes(self) -> list[Process]:
        store = [self._bucket.server, self._bucket.proxy] if self._bucket else []
        return [*self.coordinators, *self.workers, *store]

    @contextmanager
    def loaded(self, reload: bool) -> Iterator["Cluster"]:
        """Runs the cluster with all rows and tags, and reports its usage even after a failure."""
        heading(f"{self.name}: {self.dataset.people:,} people, {self.dataset.events:,} orders")
        has_tags = self.folder / "tags-published"
        if reload or not self.folder.exists():
            shutil.rmtree(self.folder, ignore_errors=True)
            self.folder.mkdir()
        else:
            print("  continuing with the data of an earlier run; --reload loads it again")
        self._configure()
        try:
            with repeating(self._sample_memory, SAMPLE_SECONDS), repeating(self._guard_disk, 1):
                self._start()
                if not has_tags.exists():
                    self._load_rows()
                    with self.step("definition of 800 tags"):
                        self.define(WIDE_TAGS)
                    with self.step("run of 800 tags"):
                        self.run_tags(list(WIDE_TAGS))
                    has_tags.touch()
                yield self
                self._report_traffic()
        finally:
            self._sample_disk()
            for process in self.processes:
                process.kill()
            self._report_usage()

    def _configure(self) -> None:
        layout = self.layout
        count = layout.coordinator.replicas
        # The log has the coordinators' addresses, so they must not change between runs.
        file = self.folder / "addresses"
        if not file.exists():
            first = 64_000 if layout.has_bucket else 64_500
            file.write_text(" ".join(free_addresses(count + layout.worker.replicas + 3, first)))
            (self.folder / "key").touch(0o600)
            (self.folder / "key").write_bytes(os.urandom(32))
        self.postgres, s3, proxy, *addresses = file.read_text().split()
        self._endpoints = addresses[:count]
        urls = [f"http://{address}" for address in self._endpoints]
        self.address = ",".join(urls).removeprefix("http://")
        if layout.has_bucket:
            self._bucket = Bucket(find_minio(self.dataset.root), self.folder, s3, proxy)
        # With the default retention, garbage would fill the disk.
        cleanup = self.cleanup_flags("30s", "1m")
        peers = ",".join(f"{number}={url}" for number, url in enumerate(urls, 1))
        for number, address in enumerate(self._endpoints, 1):
            flags = [f"--id={number}", f"--peers={peers}", f"--shards={layout.shards}"]
            flags += [f"--key={self.folder / 'key'}", "--http=off", *TIMEOUT_FLAGS]
            flags += [f"--postgres={self.postgres}"] if number == 1 else []
            flags += [flag for flag in cleanup if "shard" not in flag]
            self.coordinators.append(self._node("coordinator", number, address, flags))
        for number, address in enumerate(addresses[count:], 1):
            flags = [f"--name=worker-{number}", f"--coordinators={','.join(urls)}"]
            flags += [flag for flag in cleanup if "shard" in flag]
            if self._bucket:
                flags.append(f"--disk-cache={layout.disk_cache_mib}MiB")
            self.workers.append(self._node("worker", number, address, flags))

    def _node(self, role: str, number: int, address: str, flags: list[str]) -> Process:
        settings = self.layout.worker if role == "worker" else self.layout.coordinator
        data = self.folder / f"{role}-{number}"
        config = self.folder / f"{role}.yaml"
        config.write_text(yaml.safe_dump(settings.config))
        command = [str(self._program), role, *flags, f"--data={data}", f"--config={config}"]
        command += [f"--listen={address}", f"--advertise=http://{address}"]
        command += [f"--memory={settings.memory_bytes // MIB}MiB"]
        command += self._bucket.flags if self._bucket else [f"--store={self.folder / 'store'}"]
        return Process(command, CREDENTIALS, data.with_suffix(".log"), settings.memory_bytes)

    def _start(self) -> None:
        if self._bucket:
            self._bucket.start()
        for process in [*self.coordinators, *self.workers]:
            process.start()
        self.connect()
        self._command("cluster", "replicate", str(self.layout.replication))
        self.wait_until_balanced()

    def connect(self, coordinator: int = 0) -> None:
        def responds() -> bool:
            self._check()
            try:
                self.client = Client(self._endpoints[coordinator])
                self.catch_up()
            except grpc.RpcError:
                return False
            return True

        wait_until("the cluster responds", responds)

    def catch_up(self) -> None:
        """Waits until the client's queries see every committed write."""
        self.client.call("Count", expr="TRUE", at={"linearizable": True})

    def wait_until_balanced(self) -> None:
        """Waits until the running workers own equal numbers of shards, and have opened them."""
        workers = [each.log.stem for each in self.workers if each.child]
        holders = min(self.layout.replication, len(workers))

        def is_balanced() -> bool:
            self._check()
            status = self.client.call("Status")
            running = [node.id for node in status.nodes if node.name in workers]
            owned = Counter(shard.owner for shard in status.shards)
            opened = (
                sum(each.worker in running and each.applied_log_index > 0 for each in shard.holders)
                for shard in status.shards
            )
            return (
                set(owned) <= set(running)
                and max(owned.values()) <= -(-len(status.shards) // len(workers))
                and all(count == holders for count in opened)
            )

        wait_until("the shards are balanced", is_balanced)
        self.connect()

    def _load_rows(self) -> None:
        """Skips the files that an earlier run has loaded. `tagma load` resumes a partial one."""
        for name, rows in self.dataset.rows().items():
            is_loaded = self.folder / f"{name}-loaded"
            if is_loaded.exists():
                continue
            file = self.dataset.generated(name)
            table = "customers" if name == "customers" else "events"
            flags = [f"--table={table}", "--id=crm_id", "--create", *LOAD_FLAGS[table]]
            flags += KEY_FLAGS if table == "events" else []
            with self.step(f"load of {rows:,} rows ({name})"):
                output = self._command("load", str(file), *flags)
            verify("loaded rows", [[rows]], [[output["loads"][0]["rows"]]])
            is_loaded.touch()
            if file.stat().st_size > KEPT_FILE_MAX:
                file.unlink()
        with self.step("flush and compaction"):
            time.sleep(FLUSH_SECONDS)
            self.wait_until_idle()

    def queries(self) -> Counter[str]:
        """The number of ad hoc queries in each state."""
        return Counter(query["state"] for query in self._command("cluster", "queries")["queries"])

    def write_row(self, table: str, header: str, row: list[str]) -> None:
        # A file that was loaded before would be skipped, so an unused column makes each unique.
        file = self.folder / f"{table}.csv"
        file.write_text(f"{header},nonce\n{','.join(row)},{time.time_ns()}\n")
        flags = [f"--table={table}", "--exclude=nonce", "--no-duplicate-check"]
        self._command("load", str(file), *flags)

    def run_tags(self, tags: list[str]) -> None:
        """Runs and verifies the tags."""
        response = self.client.run_tags(tags)
        self.last_run = response.run
        found = [summary(each.tag, each.rows, each.min, each.max) for each in response.versions]
        verify("tag run", [self.answers.summaries[tag] for tag in tags], found)
        self.catch_up()

    def wait_until_idle(self) -> None:
        """Waits for three seconds in which no node uses a quarter of a core or transfers data."""
        nodes = [*self.coordinators, *self.workers]

        def is_idle() -> bool:
            traffic = self.traffic()
            before = [each.cpu_seconds() for each in nodes]
            time.sleep(3)
            used = (each.cpu_seconds() - start for each, start in zip(nodes, before, strict=True))
            return max(used) < 0.75 and self.traffic().since(traffic).transferred.total() < MIB

        wait_until("the cluster is idle", is_idle)

    def traffic(self) -> Traffic:
        return self._bucket.traffic() if self._bucket else Traffic()

    def stored_bytes(self, prefix: str) -> int:
        store = "s3/tagma/store" if self._bucket else "store"
        return disk_bytes(self.folder / store / prefix)

    @contextmanager
    def step(self, what: str) -> Iterator[None]:
        """Prints progress, and then reports the time, CPU, memory and store traffic of a block."""
        print(f"  {time.strftime('%T')} {what}")
        for process in self.processes:
            process.step_peak_bytes = 0
        roles = {"coordinator": self.coordinators, "worker": self.workers}
        before = {role: sum(each.cpu_seconds() for each in roles[role]) for role in roles}
        earlier = self.traffic()
        started = time.perf_counter()
        with repeating(self._print_progress, PROGRESS_SECONDS):
            yield
            seconds = time.perf_counter() - started
        self._check()
        self._sample_memory()
        traffic = self.traffic().since(earlier)
        beside = {f"MiB {name}": size / MIB for name, size in traffic.transferred.items()}
        beside["store requests"] = traffic.requests.total()
        for role, nodes in roles.items():
            beside[f"{role} CPU s"] = sum(each.cpu_seconds() for each in nodes) - before[role]
            beside[f"{role} peak MiB"] = max(each.step_peak_bytes for each in nodes) / MIB
        report(f"{self.name}: {what}", seconds, "s", beside)

    def _check(self) -> None:
        for process in self.processes:
            process.check()

    def _sample_memory(self) -> None:
        for process in self.processes:
            process.sample_memory()

    def _sample_disk(self) -> int:
        disk = disk_bytes(self.folder) + sum(each.unlinked_bytes() for each in self.workers)
        self._peak_disk_bytes = max(self._peak_disk_bytes, disk)
        return disk

    def _guard_disk(self) -> None:
        if shutil.disk_usage(self.folder).free < 2 * GIB:
            print("  stopping: the disk is almost full")
            os.kill(os.getpid(), signal.SIGTERM)
            # Ends this thread, because a second signal would interrupt the cleanup.
            raise RuntimeError("the disk is almost full")

    def _print_progress(self) -> None:
        disk = self._sample_disk()
        peaks = " ".join(str(each.step_peak_bytes // MIB) for each in self.processes)
        cpu = " ".join(f"{each.cpu_seconds():.0f}" for each in self.processes)
        try:
            status = self.client.call("Status")
            state = f"term {status.term}, index {status.applied_log_index:,}"
            state += f", {status.people_created:,} people"
        except grpc.RpcError:
            state = "no status"
        print(f"    {time.strftime('%T')} {state}; {disk / GIB:.1f} GiB; MiB {peaks}; CPU s {cpu}")

    def _report_traffic(self) -> None:
        if not self._bucket:
            return
        traffic = self.traffic()
        report(f"{self.name}: store", traffic.requests.total(), "requests", dict(traffic.requests))
        for direction, size in traffic.transferred.items():
            report(f"{self.name}: store, {direction}", size / MIB, "MiB", {})

    def _report_usage(self) -> None:
        for process in self.processes:
            what = f"{self.name}: peak anonymous memory of {process.log.stem}"
            limit = process.limit_bytes / MIB if process.limit_bytes else None
            beside = {"CPU s": process.cpu_seconds()}
            report(what, process.peak_bytes / MIB, "MiB", beside, at_most=limit)
        disk = self._peak_disk_bytes
        report(f"{self.name}: peak disk space of the nodes and the store", disk / GIB, "GiB", {})
