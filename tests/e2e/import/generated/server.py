"""A temporary Tagma server on loopback, and commands against it."""

import os
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

READY = re.compile(r"ready: (http://127\.0\.0\.1:[1-9]\d*)\D")
START_TIMEOUT_SECONDS = 60
COMMAND_TIMEOUT_SECONDS = 180
STOP_TIMEOUT_SECONDS = 10


class ServerError(Exception):
    """The server did not start or has exited, or a command did not end."""


def environment() -> dict[str, str]:
    """Omits the caller's Tagma settings, which could name another server."""
    return {name: value for name, value in os.environ.items() if not name.startswith("TAGMA_")}


@dataclass(frozen=True)
class Server:
    binary: Path
    endpoint: str
    process: subprocess.Popen[bytes]

    def run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        try:
            result = subprocess.run(
                [self.binary, *arguments],
                env=environment() | {"TAGMA_ENDPOINT": self.endpoint},
                stdin=subprocess.DEVNULL,
                capture_output=True,
                encoding="utf-8",
                errors="replace",
                timeout=COMMAND_TIMEOUT_SECONDS,
            )
        except subprocess.TimeoutExpired as error:
            raise ServerError(f"`tagma {arguments[0]}` ran for over {error.timeout} s") from error
        if self.process.poll() is not None:
            raise ServerError(f"the server exited with code {self.process.returncode}")
        return result


def wait_until_ready(process: subprocess.Popen[bytes], log: Path) -> str:
    deadline = time.monotonic() + START_TIMEOUT_SECONDS
    while True:
        has_exited = process.poll() is not None
        text = log.read_text(encoding="utf-8", errors="replace")
        if ready := READY.search(text):
            return ready[1]
        if has_exited or time.monotonic() > deadline:
            last_line = text.strip().rpartition("\n")[2]
            raise ServerError(f"the server did not start: {last_line}")
        time.sleep(0.02)


@contextmanager
def serve(binary: Path, data: Path, log: Path) -> Iterator[Server]:
    flags = ["--listen", "127.0.0.1:0", "--metrics", "127.0.0.1:0", "--http", "off"]
    flags += ["--shards", "1", "--memory", "1GiB", "--timezone", "UTC"]
    with log.open("wb") as output:
        process = subprocess.Popen(
            [binary, "up", "--data", data, *flags],
            env=environment(),
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
        )
    try:
        yield Server(binary, wait_until_ready(process, log), process)
    finally:
        process.terminate()
        try:
            process.wait(STOP_TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
