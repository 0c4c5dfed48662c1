"""An S3-compatible server (SeaweedFS) on the test cluster's node."""

import contextlib
import json
import secrets
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from common import attempt, expect, wait_until

NODE_IP = "10.244.0.1"
ENDPOINT = f"http://{NODE_IP}:8333"
FLAGS = [f"--s3-endpoint={ENDPOINT}", "--s3-region=test", "--s3-path-style", "--s3-allow-http"]
VALUES = f"s3.endpoint={ENDPOINT},s3.region=test,s3.pathStyle=true,s3.allowHttp=true"


@contextlib.contextmanager
def serve(bucket: str, work: Path, log: Path) -> Iterator[dict[str, str]]:
    """Serves an empty bucket, and yields its credentials as environment variables."""
    key, secret = secrets.token_hex(8), secrets.token_hex(16)
    identity = {
        "name": "test",
        "credentials": [{"accessKey": key, "secretKey": secret}],
        "actions": ["Admin", "Read", "Write", "List"],
    }
    with tempfile.TemporaryDirectory(dir=work) as data, log.open("w") as output:
        Path(data, "s3.json").write_text(json.dumps({"identities": [identity]}))
        flags = [f"-dir={data}", f"-ip={NODE_IP}", "-s3", f"-s3.config={data}/s3.json"]
        flags += ["-master.volumeSizeLimitMB=256", "-volume.max=32"]
        with subprocess.Popen(["weed", "server", *flags], stdout=output, stderr=output) as server:
            try:
                wait_until(lambda: create(bucket), 90)
                yield {"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret}
            finally:
                server.kill()


def create(bucket: str) -> None:
    commands = f"s3.bucket.create -name {bucket}\ns3.bucket.list\n"
    result = attempt("timeout", "20", "weed", "shell", f"-master={NODE_IP}:9333", stdin=commands)
    expect(f"{bucket}\tsize" in result.stdout, f"no bucket: {result.stdout}{result.stderr}")
