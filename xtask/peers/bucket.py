"""A MinIO server on loopback, behind the proxy that adds latency and counts requests."""

import http.client
import json
import shutil
import subprocess
import sys
from collections import Counter
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path

from usage import Process, wait_until

LATENCY_SECONDS = 0.02
ACCESS_KEY = "benchmark"
SECRET_KEY = "benchmark-secret"
CREDENTIALS = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}


@dataclass
class Traffic:
    """Requests by kind, such as `GET tag`, and the bytes `read` and `written`."""

    requests: Counter[str] = field(default_factory=Counter)
    transferred: Counter[str] = field(default_factory=Counter)

    def since(self, earlier: "Traffic") -> "Traffic":
        return Traffic(self.requests - earlier.requests, self.transferred - earlier.transferred)


def find_minio(cache: Path) -> str:
    """The machine's MinIO, or that of conda-forge, which is installed into `cache` once."""
    installed = cache / "minio/bin/minio"
    if found := shutil.which("minio") or shutil.which(installed):
        return str(found)
    if not shutil.which("micromamba"):
        raise SystemExit("this benchmark needs minio, or micromamba to install it")
    create = ["create", "--yes", "--quiet", "--channel", "conda-forge", "minio-server"]
    subprocess.run(["micromamba", *create, "--prefix", cache / "minio"], check=True)
    return str(installed)


class Bucket:
    def __init__(self, minio: str, folder: Path, address: str, proxy_address: str) -> None:
        self._address = address
        self.flags = [
            "--store=s3://tagma/store",
            f"--s3-endpoint=http://{proxy_address}",
            "--s3-region=us-east-1",
            "--s3-path-style",
            "--s3-allow-http",
        ]
        # MinIO adopts a directory as a bucket.
        (folder / "s3/tagma").mkdir(parents=True, exist_ok=True)
        variables = {
            "HOME": str(folder),
            "MINIO_ROOT_USER": ACCESS_KEY,
            "MINIO_ROOT_PASSWORD": SECRET_KEY,
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
            "MINIO_CALLHOME_ENABLE": "off",
            "MINIO_SCANNER_SPEED": "slowest",
            "MINIO_API_DELETE_CLEANUP_INTERVAL": "15s",
        }
        command = [minio, "server", str(folder / "s3"), "--quiet", "--address", address]
        self.server = Process(command, variables, folder / "minio.log")
        script = Path(__file__).with_name("latency_proxy.py")
        ports = [each.split(":")[1] for each in (proxy_address, address)]
        command = [sys.executable, str(script), *ports, str(LATENCY_SECONDS)]
        self.proxy = Process(command, {}, folder / "proxy.log", is_piped=True)

    def start(self) -> None:
        self.server.start()
        self.proxy.start()
        wait_until("MinIO responds", self._is_ready)
        # The proxy responds once it listens.
        self.traffic()

    def _is_ready(self) -> bool:
        self.server.check()
        try:
            with closing(http.client.HTTPConnection(self._address, timeout=5)) as connection:
                connection.request("GET", "/minio/health/cluster")
                return connection.getresponse().status == 200
        except OSError:
            return False

    def traffic(self) -> Traffic:
        """Everything since the start."""
        child = self.proxy.child
        assert child and child.stdin and child.stdout
        child.stdin.write(b"\n")
        child.stdin.flush()
        requests, transferred = json.loads(child.stdout.readline())
        return Traffic(Counter(requests), Counter(transferred))
