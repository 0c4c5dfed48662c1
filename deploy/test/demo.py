"""The clinic demo, run with the `tagma` command."""

import contextlib
import json
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from common import ROOT, Failure, run

AS_OF = "2026-07-01"
TIME_ZONE = "Asia/Shanghai"
SOURCES = ["crm_members", "miniapp_events", "appointments", "visits", "wecom_contacts"]
TAG_STATISTICS = ["rows", "min", "max", "top", "deciles"]


@dataclass(frozen=True)
class Cli:
    """The `tagma` command, connected to one server."""

    program: Path
    environment: dict[str, str] = field(default_factory=dict)

    def __call__(self, *arguments: str | Path) -> Any:
        return json.loads(run(self.program, *arguments, "--output=json", env=self.environment))

    def count(self, expression: str) -> int:
        return int(self("count", expression, "--as-of", AS_OF, "--linearizable")["count"])


@contextlib.contextmanager
def single_process(program: Path, data: Path, shards: int) -> Iterator[Cli]:
    flags = [f"--data={data}", f"--shards={shards}", f"--timezone={TIME_ZONE}"]
    flags += ["--listen=127.0.0.1:0", "--metrics=127.0.0.1:0"]
    with subprocess.Popen(
        [program, "up", *flags], stderr=subprocess.PIPE, text=True, env={"RUST_LOG": "error"}
    ) as server:
        try:
            ready = next((line for line in server.stderr or [] if line.startswith("ready:")), None)
            if ready is None:
                raise Failure("`tagma up` exited before it was ready")
            yield Cli(program, {"TAGMA_ENDPOINT": ready.split()[1]})
        finally:
            server.kill()


def generate(program: Path, directory: Path, people: int) -> Path:
    run(program, "demo", "generate", "--force", f"--out={directory}", f"--people={people}")
    return directory


def load_and_count(tagma: Cli, files: Path) -> dict[str, Any]:
    """Loads the files, runs all tags and counts all segments. Returns every figure by name."""
    figures: dict[str, Any] = {}
    with tempfile.TemporaryDirectory() as directory:
        shutil.copytree(ROOT / "docs/examples/clinic", directory, dirs_exist_ok=True)
        # A refresh after later writes would replace the values for `AS_OF` with today's.
        for path in Path(directory, "tags").glob("*.yaml"):
            text = path.read_text(encoding="utf-8")
            path.write_text(text.replace("\nkind: ", "\nrefresh: manual\nkind: "), encoding="utf-8")
        tagma("apply", "-f", directory)
    for table in ["stores", "projects"]:
        tagma("load", files / f"reference/{table}.csv", "--table", table)
    for table in SOURCES:
        loads = tagma("load", files / table, "--table", table)["loads"]
        for key in ["rows", "rejected"]:
            figures[f"{key} of {table}"] = sum(load[key] for load in loads)
    for version in tagma("tag", "run", "--as-of", AS_OF)["versions"]:
        figures[f"tag {version['tag']}"] = [version[key] for key in TAG_STATISTICS]
    figures["people"] = tagma.count("TRUE")
    return figures | count_segments(tagma)


def count_segments(tagma: Cli) -> dict[str, int]:
    """Counts each segment among the demo's people, so that people added later change no count."""
    segments = tagma("segment", "list")["segments"]
    # The members of a sample depend on the OneIDs and on the size of the population.
    names = [segment["name"] for segment in segments if "sample(" not in segment["expr"]]
    expressions = [f"segment('{name}') AND lifecycle IS NOT NULL" for name in names]
    return {expression: tagma.count(expression) for expression in expressions}
