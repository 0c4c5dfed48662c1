"""A Tagma server for the tests in this directory. Their arguments: BINARY DIRECTORY [TEST...]"""

import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

BINARY, DIRECTORY = sys.argv[1], Path(sys.argv[2])
TIMEOUT = 300
os.environ["no_proxy"] = "127.0.0.1"


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return f"127.0.0.1:{listener.getsockname()[1]}"


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, "the condition was not met in time"
        time.sleep(0.02)


class Server:
    """`tagma up --auth`, and commands as its admin."""

    def start(self, *flags: str) -> None:
        self.directory = Path(tempfile.mkdtemp(dir=DIRECTORY))
        token = "0123456789abcdef" * 3
        (self.directory / "token").write_text(token)
        self.variables = {"TAGMA_TOKEN": token, "TZ": "UTC"}
        ports = ["--listen=127.0.0.1:0", "--http=127.0.0.1:0", "--metrics=127.0.0.1:0"]
        _, log = self.spawn(
            "up", "--auth", "--admin-token-file=token", "--shards=2", *ports, *flags
        )
        wait_until(lambda: re.search(r"console: \S+\n", log.read_text()))
        urls = dict(re.findall(r"(ready|console): .*?(http://[\d.:]+)", log.read_text()))
        self.variables["TAGMA_ENDPOINT"], self.url = urls["ready"], urls["console"]
        wait_until(lambda: self.run("count", "TRUE").returncode == 0)

    def spawn(self, *arguments: str) -> tuple[subprocess.Popen[bytes], Path]:
        """Starts a command, and returns it with the file that has its output."""
        with tempfile.NamedTemporaryFile(dir=self.directory, delete=False) as log:
            process = subprocess.Popen(
                [BINARY, *arguments], cwd=self.directory, env=self.variables, stdout=log, stderr=log
            )
        unittest.addModuleCleanup(process.wait)
        unittest.addModuleCleanup(process.kill)
        return process, Path(log.name)

    def run(self, *arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
        command, env = [BINARY, *arguments, "--output=json"], self.variables | variables
        return subprocess.run(command, env=env, capture_output=True, text=True, timeout=TIMEOUT)

    def call(self, *arguments: str, **variables: str) -> Any:
        result = self.run(*arguments, **variables)
        assert result.returncode == 0, result
        return json.loads(result.stdout)

    def error(self, *arguments: str, **variables: str) -> str:
        result = self.run(*arguments, **variables)
        assert result.returncode != 0, result
        return result.stdout + result.stderr

    def apply(self, documents: str) -> None:
        path = self.directory / "documents.yaml"
        path.write_text(documents)
        self.call("apply", "-f", str(path))

    def sql(self, query: str) -> Any:
        return self.call("sql", query, "--linearizable")["rows"]


def main() -> None:
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
