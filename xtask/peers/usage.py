"""Starts the processes of a cluster, and records their CPU time and peak anonymous memory."""

import glob
import os
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from server import START_TIMEOUT_SECONDS, memory_bytes

SAMPLE_SECONDS = 0.05
# A process is killed at this multiple of its limit, before it exhausts the machine's memory.
KILL_FACTOR = 1.5


@dataclass
class Process:
    """A program that can be restarted. Its figures cover all of its starts."""

    command: list[str]
    variables: dict[str, str]
    log: Path
    limit_bytes: int | None = None
    is_piped: bool = False
    child: subprocess.Popen[bytes] | None = None
    peak_bytes: int = 0
    step_peak_bytes: int = 0
    _earlier_seconds: float = 0.0
    _seconds: float = 0.0

    def start(self) -> None:
        self._earlier_seconds += self._seconds
        self._seconds = 0.0
        # The user's own settings and credentials must not reach these processes.
        foreign = ("AWS_", "MINIO_", "TAGMA_")
        inherited = {key: value for key, value in os.environ.items() if not key.startswith(foreign)}
        with open(self.log, "a") as log:
            self.child = subprocess.Popen(
                self.command,
                env=inherited | {"NO_PROXY": "127.0.0.1"} | self.variables,
                stdin=subprocess.PIPE if self.is_piped else subprocess.DEVNULL,
                stdout=subprocess.PIPE if self.is_piped else log,
                stderr=log,
            )

    def kill(self) -> None:
        self.cpu_seconds()
        if child := self.child:
            self.child = None
            child.kill()
            child.wait()

    def check(self) -> None:
        if self.child and self.child.poll() is not None:
            raise RuntimeError(f"a process has exited with {self.child.returncode}; see {self.log}")

    def cpu_seconds(self) -> float:
        if child := self.child:
            with suppress(OSError):
                # The ID that `clock_getcpuclockid` returns. `/proc` has steps of 10 ms.
                self._seconds = time.clock_gettime(~child.pid << 3 | 2)
        return self._earlier_seconds + self._seconds

    def unlinked_bytes(self) -> int:
        """The disk space of its open files that have no name, such as the disk cache."""
        sizes = {}
        for descriptor in glob.glob(f"/proc/{self.child.pid}/fd/*") if self.child else []:
            with suppress(OSError):
                file = os.stat(descriptor)
                sizes[file.st_ino] = 0 if file.st_nlink else file.st_blocks * 512
        return sum(sizes.values())

    def sample_memory(self) -> None:
        child = self.child
        if not child or child.poll() is not None:
            return
        # A process that is exiting has no such field.
        with suppress(OSError, IndexError):
            size = memory_bytes(child.pid, "RssAnon")
            self.peak_bytes = max(self.peak_bytes, size)
            self.step_peak_bytes = max(self.step_peak_bytes, size)
            if self.limit_bytes and size > KILL_FACTOR * self.limit_bytes:
                print(f"  killing {self.log.stem}, which uses {size >> 20:,} MiB")
                child.kill()


@contextmanager
def repeating(action: Callable[[], object], pause_seconds: float) -> Iterator[None]:
    """Repeats `action` in a thread, and raises its error when the block ends."""
    stopped = threading.Event()
    errors: list[Exception] = []

    def repeat() -> None:
        try:
            while not stopped.wait(pause_seconds):
                action()
        except Exception as error:
            errors.append(error)

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
    thread.join()
    if errors:
        raise errors[0]


def wait_until(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + START_TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise RuntimeError(f"timed out while waiting until {what}")
        time.sleep(0.25)


def disk_bytes(folder: Path) -> int:
    # `du` reports an error for a file that was deleted meanwhile, but still prints the total.
    output = subprocess.run(["du", "-sk", folder], capture_output=True, text=True).stdout
    return int(output.split()[0]) * 1024 if output else 0
