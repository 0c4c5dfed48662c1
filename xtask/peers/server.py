"""`tagma up` over its own copy of a data set, and a gRPC client that uses server reflection."""

import functools
import json
import os
import shutil
import socket
import subprocess
import time
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import grpc
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.message_factory import GetMessageClass
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import (
    ProtoReflectionDescriptorDatabase,
)

from data import Dataset, kept

METHODS = {
    "Count": "tagma.segment.v1.SegmentService",
    "Contains": "tagma.segment.v1.SegmentService",
    "Members": "tagma.segment.v1.SegmentService",
    "Tgi": "tagma.insight.v1.InsightService",
    "AnalyzeEvents": "tagma.insight.v1.EventAnalysisService",
    "Lookalike": "tagma.insight.v1.LookalikeService",
    "Query": "tagma.sql.v1.SqlService",
    "Profile": "tagma.profile.v1.ProfileService",
    "Lookup": "tagma.profile.v1.ProfileService",
    "Run": "tagma.tag.v1.TagService",
    "List": "tagma.tag.v1.TagService",
    "Status": "tagma.cluster.v1.ClusterService",
    "GetModel": "tagma.tag.v1.ModelService",
    "ExplainScore": "tagma.tag.v1.ModelService",
}
LOAD_FLAGS = {
    "customers": ["--kind", "attributes"],
    "events": ["--time", "happened", "--event", "event"],
}
# A shard flushes rows after 30 seconds at the latest.
FLUSH_SECONDS = 32
START_TIMEOUT_SECONDS = 600


def free_addresses(count: int, first: int | None = None) -> list[str]:
    """Loopback addresses above Linux's range for outgoing connections, which could take them."""
    found = []
    offset = os.getpid() * 16 if first is None else first - 61_000
    for step in range(4_000):
        port = 61_000 + (offset + step) % 4_000
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        found.append(f"127.0.0.1:{port}")
        if len(found) == count:
            return found
    raise RuntimeError("no free port between 61000 and 65000")


def cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def memory_bytes(pid: int, field: str) -> int:
    """A field of a process's status, such as `RssAnon`."""
    status = Path(f"/proc/{pid}/status").read_text()
    return int(status.split(f"{field}:")[1].split()[0]) * 1024


class Client:
    """One kept connection. Requests are built from the descriptors of the measured binary."""

    def __init__(self, address: str) -> None:
        options = [
            ("grpc.max_receive_message_length", -1),
            ("grpc.use_local_subchannel_pool", 1),
            ("grpc.enable_http_proxy", 0),
        ]
        self.channel = grpc.insecure_channel(address, options)
        database = ProtoReflectionDescriptorDatabase(self.channel)
        pool, served = DescriptorPool(database), set(database.get_services())
        self._methods: dict[str, tuple[Any, Any]] = {}
        for name, service in METHODS.items():
            # A baseline may be older than a service or a method.
            methods = pool.FindServiceByName(service).methods_by_name if service in served else {}
            if name not in methods:
                continue
            method = methods[name]
            request, response = map(GetMessageClass, (method.input_type, method.output_type))
            kind = (
                self.channel.unary_stream if method.server_streaming else self.channel.unary_unary
            )
            stub = kind(f"/{service}/{name}", request.SerializeToString, response.FromString)
            self._methods[name] = (request, stub)

    def serves(self, method: str) -> bool:
        return method in self._methods

    def enabled(self, method: str, flag: str) -> dict[str, bool]:
        """The request field that sets a flag, unless the binary is older than the flag."""
        return {flag: True} if flag in self._methods[method][0].DESCRIPTOR.fields_by_name else {}

    def call(self, method: str, **fields: Any) -> Any:
        request, stub = self._methods[method]
        return stub(request(**fields))

    def run_tags(self, names: list[str], **fields: Any) -> Any:
        """Computes and publishes the tags, even if their inputs have not changed."""
        response = self.call("Run", names=names, **self.enabled("Run", "force"), **fields)
        published = sum(version.log_index == response.log_index for version in response.versions)
        if published != len(names):
            failure = response.failures[0] if response.failures else "the others were skipped"
            raise RuntimeError(f"{published} of {len(names)} tags were published: {failure}")
        return response


class Server:
    """One binary and its data. The data belongs to the binary's path, so it survives a rebuild."""

    client: Client

    def __init__(self, name: str, program: Path, dataset: Dataset, memory: str | None) -> None:
        self.name = name
        self.folder = dataset.folder / f"{program.name}-{zlib.crc32(bytes(program)):08x}"
        self.address = ""
        self.metrics_address = ""
        # From the last start of the process until its first response.
        self.start_seconds = 0.0
        self._program = program
        self._dataset = dataset
        self._flags = [f"--memory={memory}"] if memory else []
        self._pid = 0

    def prepare(self, tags: dict[str, str], reload: bool) -> dict[str, Any]:
        """Loads the data set and defines the tags, unless that is done. Returns the load times."""
        if reload:
            shutil.rmtree(self.folder, ignore_errors=True)
        record = kept(self.folder, functools.partial(self._load, tags))
        if record["build"] != self._program.stat().st_mtime:
            print(f"  {self.name}: another build loaded this data; --reload loads it again")
        return record

    def _load(self, tags: dict[str, str]) -> dict[str, Any]:
        record: dict[str, Any] = {"build": self._program.stat().st_mtime}
        rows = {"customers": self._dataset.people, "events": self._dataset.events}
        # With the default retention, the journal of a large data set would fill the disk.
        with self.running(self.cleanup_flags("30s", "1m")):
            for table in self._dataset.tables():
                record[table] = self.load(table, self._dataset.file(table), rows[table])
            if tags:
                self.define(tags)
            self.wait_until_flushed()
        return record

    def load(self, table: str, file: Path, rows: int) -> float:
        """Loads a file that has `rows` rows, and returns the seconds that it took."""
        flags = ["--table", table, "--id", "crm_id", "--create", *LOAD_FLAGS[table]]
        started = time.perf_counter()
        output = self._command("load", str(file), *flags)
        seconds = time.perf_counter() - started
        if output["loads"][0]["rows"] != rows:
            raise RuntimeError(f"expected {rows} rows in {table}: {output}")
        return seconds

    def define(self, tags: dict[str, str]) -> None:
        """Defines tags that run only on request, so that no refresh disturbs a measurement."""
        documents = []
        for name, body in tags.items():
            refresh = "" if "live:" in body or "refresh:" in body else "refresh: manual\n"
            documents.append(f"tag: {name}\nhistory: 1\n{refresh}{body}\n")
        self.apply("---\n".join(documents))

    def apply(self, documents: str) -> None:
        file = self.folder / "definitions.yaml"
        file.write_text(documents)
        self._command("apply", "-f", str(file))

    def load_csv(self, table: str, text: str) -> None:
        """Loads a few rows into an existing table."""
        file = self.folder / f"{table}.csv"
        file.write_text(text)
        self._command("load", str(file), "--table", table)

    def wait_until_flushed(self) -> None:
        time.sleep(FLUSH_SECONDS)
        self.wait_until_idle()

    def cleanup_flags(self, interval: str, window: str) -> list[str]:
        """Flags with which garbage is deleted within minutes instead of a day."""
        usage = subprocess.check_output([self._program, "up", "--help"], text=True)
        return [
            "--keep-history=1m",
            f"--clean-interval={interval}",
            f"--clean-shard-interval={interval}",
            f"--clean-window={window}",
            f"--clean-shard-window={window}",
            *([f"--keep-journal={window}"] if "--keep-journal" in usage else []),
        ]

    def publish(self) -> None:
        """Runs the tags that have no version, in a process of its own: the next one is cold."""

        def run() -> dict[str, Any]:
            with self.running():
                tags = self.client.call("List").tags
                if names := [tag.name for tag in tags if not tag.HasField("newest")]:
                    self.client.run_tags(names)
            return {}

        kept(self.folder / "published", run)

    @contextmanager
    def running(self, flags: list[str] | None = None) -> Iterator[None]:
        self.address, self.metrics_address = free_addresses(2)
        command = [str(self._program), "up", f"--data={self.folder / 'data'}", "--http=off"]
        command += [
            f"--listen={self.address}",
            f"--metrics={self.metrics_address}",
            *self._flags,
            *(flags or []),
        ]
        with open(self.folder / "server.log", "a") as log:
            # Linux compares the nice values within a session. In this one, the peers' waiting
            # threads would outrank the server's threads for ad hoc SQL.
            process = subprocess.Popen(
                command,
                env=os.environ | {"TZ": "UTC"},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        self._pid, started = process.pid, time.perf_counter()
        try:
            self._connect(process)
            self.start_seconds = time.perf_counter() - started
            with self.client.channel:
                self.wait_until_idle()
                yield
        finally:
            process.terminate()
            try:
                process.wait(120)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()

    def _connect(self, process: subprocess.Popen[bytes]) -> None:
        deadline = time.monotonic() + START_TIMEOUT_SECONDS
        while process.poll() is None and time.monotonic() < deadline:
            try:
                self.client = Client(self.address)
                self.client.call("Count", expr="TRUE", at={"linearizable": True})
                return
            except grpc.RpcError:
                time.sleep(0.5)
        raise RuntimeError(f"the server did not start; see {self.folder / 'server.log'}")

    def _command(self, *arguments: str) -> Any:
        command = [str(self._program), *arguments, "--output=json", "--request-timeout=30m"]
        command.append(f"--endpoint=http://{self.address}")
        result = subprocess.run(command, capture_output=True, text=True)
        if result.returncode != 0:
            raise RuntimeError(f"`tagma {arguments[0]}` failed: {result.stderr}")
        return json.loads(result.stdout)

    def wait_until_idle(self) -> None:
        """Waits, for ten minutes at most, for a second in which the server uses under 10% CPU."""
        for _ in range(600):
            before = cpu_seconds(self._pid)
            time.sleep(1)
            if cpu_seconds(self._pid) - before < 0.1:
                return

    def peak_memory_bytes(self) -> int:
        return self.memory_bytes("VmHWM")

    def memory_bytes(self, field: str) -> int:
        return memory_bytes(self._pid, field)

    def objects(self) -> dict[str, int]:
        """The size of every object in the store, by key."""
        return self.files("objects")

    def files(self, directory: str = "") -> dict[str, int]:
        """The size of every file below a directory of the server's data, by relative path.

        Only the first name of a file with several hard links has a size.
        """
        root = self.folder / "data" / directory
        sizes = {}
        inodes: set[int] = set()
        for folder, _, files in os.walk(root):
            for path in (Path(folder) / file for file in files):
                try:
                    stat = path.stat()
                except FileNotFoundError:
                    continue
                sizes[str(path.relative_to(root))] = 0 if stat.st_ino in inodes else stat.st_size
                inodes.add(stat.st_ino)
        return sizes
