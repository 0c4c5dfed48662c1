"""Runs the commands of the READMEs and the guides, and parses those of the other pages.

Usage: guides.py TAGMA [PAGE...]
"""

import contextlib
import http.server
import itertools
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[3]
TIMEOUT_SECONDS = 300

# The pages whose commands run, and the directory in which the reader starts.
PAGES = {
    "README.md": ".",
    "README.zh-CN.md": ".",
    "docs/guides/campaigns.md": ".",
    "docs/guides/consent.md": "docs/examples/consent",
    "docs/guides/coupons.md": ".",
    "docs/guides/delivery-policy.md": ".",
    "docs/guides/exports.md": ".",
    "docs/guides/import.md": "docs/examples",
    "docs/guides/insights.md": ".",
    "docs/guides/lineage.md": ".",
    "docs/guides/links.md": ".",
    "docs/guides/loading.md": "docs/examples/shop",
    "docs/guides/lookalikes.md": ".",
    "docs/guides/lookups.md": ".",
    "docs/guides/manual-tags.md": ".",
    "docs/guides/mcp.md": ".",
    "docs/guides/orders.md": "docs/examples/orders",
    "docs/guides/partners.md": ".",
    "docs/guides/predictions.md": ".",
    "docs/guides/purchases.md": "docs/examples/shop",
    "docs/guides/saved-messages.md": ".",
    "docs/guides/slots.md": ".",
    "docs/guides/source-quality.md": ".",
    "docs/guides/tag-health.md": ".",
    "docs/guides/webhooks.md": ".",
    "docs/start/data-engineer.md": "docs/examples/shop",
    "docs/start/project-templates.md": ".",
    "docs/start/service-developer.md": ".",
    "docs/start/sre.md": ".",
}
# The pages whose server runs with `--auth`.
NEED_AUTH = {"docs/guides/mcp.md"}
ADMIN_TOKEN = "the-admin-token-of-the-guides-test"
# The default address of the HTTP API. Commands get that of the test's server instead.
DEFAULT_HTTP = "http://127.0.0.1:7780"
# An output that is introduced by these words depends on timing or on the day, and is not compared.
VARYING = re.compile(r"After a few seconds|For example")
# A block with this command runs while the server is stopped.
OFFLINE = "tagma cluster recover"
# Placeholders for any number of flags.
OTHER_FLAGS = {"…", "$S3_FLAGS", "$TLS"}


class Addresses(NamedTuple):
    grpc: str
    http: str


class Step(NamedTuple):
    """An `sh` block, and the `text` blocks between it and the next one."""

    script: str
    outputs: list[str]


@contextlib.contextmanager
def server(binary: Path, data: Path, more_flags: list[str]) -> Iterator[Addresses]:
    ports = [f"--{name}=127.0.0.1:0" for name in ["listen", "metrics", "http"]]
    with subprocess.Popen(
        [binary, "up", f"--data={data}", *ports, *more_flags],
        stderr=subprocess.PIPE,
        text=True,
        env={"RUST_LOG": "off"},
    ) as process:

        def address(label: str) -> str:
            found = next((line for line in process.stderr or [] if line.startswith(label)), "")
            assert found, "`tagma up` exited before it was ready"
            return found.split()[1]

        try:
            yield Addresses(grpc=address("ready:"), http=address("console:"))
        finally:
            process.terminate()


class LineageHandler(http.server.BaseHTTPRequestHandler):
    """A mock of an OpenLineage server."""

    def do_POST(self) -> None:
        event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        is_valid = self.path == "/api/v1/lineage" and "eventTime" in event
        self.send_response(201 if is_valid else 400)
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        """Keeps the requests out of the test's output."""


@contextlib.contextmanager
def lineage_server() -> Iterator[str]:
    """Yields the URL."""
    with http.server.HTTPServer(("127.0.0.1", 0), LineageHandler) as mock:
        threading.Thread(target=mock.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{mock.server_port}"
        finally:
            mock.shutdown()


def words(text: str, has_sample_data: bool) -> str:
    """The text without layout, table borders, bars, and what differs between runs."""
    text = re.sub(r"recovered index .*? as cluster \S+", "recovered", text)
    text = re.sub(r"index \d+, [\d.]+ s \(\S+ rows/s\)", "loaded", text)
    # Only a terminal gets times in this form.
    text = re.sub(r"\d{4}-\d\d-\d\d[ T][\d:.]{8,}Z?", "TIME", text).replace("times are in UTC", "")
    text = re.sub(r"[\u2500-\u259f]", " ", text)
    if has_sample_data:
        # Sample data ends yesterday, so figures, IDs and the number of cohorts can differ.
        text = re.sub(r"/l/\w+|\bd[0-9a-f]{12}\b|(< )?-?\d([\d,.]*\d)?", "#", text)
        text = re.sub(r"#[#%\s-]*", "# ", text)
    return " ".join(text.split())


def steps_of(text: str) -> list[Step]:
    steps = []
    for script, rest in re.findall(r"(?ms)^```sh\n(.*?)^```\n(.*?)(?=^```sh\n|\Z)", text):
        blocks = re.findall(r"(?ms)^([^\n]*)\n\n```text\n(.*?)^```", "\n" + rest)
        steps.append(Step(script, [block for lead, block in blocks if not VARYING.search(lead)]))
    return steps


def run_page(binary: Path, page: str, work: Path) -> None:
    """Does what the page says: installs its template, saves its files and runs its `sh` blocks.

    The `text` blocks that follow them must be in the output.
    """
    for directory in ["docs/examples", "proto"]:
        shutil.copytree(ROOT / directory, work / directory)
    (work / "bin").mkdir()
    (work / "bin/tagma").symlink_to(binary)
    text = (ROOT / page).read_text(encoding="utf-8")
    steps = steps_of(text)
    assert steps, f"{page} has no commands"
    install = re.search(r"`(tagma init --template \w+ --install)`", text.rpartition("```sh")[0])
    if install:
        steps.insert(0, Step(f"{install[1]}\n", []))
    for name, content in re.findall(r"(?s)Save (?:this|it) as\s`(\S+)`.*?```yaml\n(.*?)```", text):
        (work / PAGES[page] / name).write_text(content, encoding="utf-8")
    data = re.search(r"tagma up --data ([\w-]+)", text)
    environment = {name: value for name, value in os.environ.items() if "TAGMA_" not in name}
    environment |= {"PATH": f"{work}/bin:{os.environ['PATH']}", "TMPDIR": str(work)}
    flags = []
    if page in NEED_AUTH:
        (work / "admin-token").write_text(ADMIN_TOKEN, encoding="utf-8")
        flags = ["--auth", f"--admin-token-file={work}/admin-token"]
        environment["TAGMA_TOKEN"] = ADMIN_TOKEN
    for is_offline, group in itertools.groupby(steps, lambda step: OFFLINE in step.script):
        scripts, outputs = zip(*group, strict=True)
        script = "".join(scripts)
        with contextlib.ExitStack() as stack:
            if not is_offline:
                started = server(binary, work / (data[1] if data else "tagma-data"), flags)
                addresses = stack.enter_context(started)
                environment["TAGMA_ENDPOINT"] = addresses.grpc
                script = script.replace(DEFAULT_HTTP, addresses.http)
            if "$OPENLINEAGE_URL" in script:
                environment["OPENLINEAGE_URL"] = stack.enter_context(lineage_server())
            result = subprocess.run(
                ["bash", "-ec", script],
                cwd=work / PAGES[page],
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                encoding="utf-8",
                timeout=TIMEOUT_SECONDS,
                check=False,
            )
        assert result.returncode == 0, f"{page} failed:\n{result.stdout}"
        printed = words(result.stdout, bool(install))
        for output in itertools.chain.from_iterable(outputs):
            assert words(output, bool(install)) in printed, f"{page}:\n{output}\n{result.stdout}"
        for model, recency in re.findall(r"AUC (\S+) .* by recency: (\S+)", result.stdout):
            assert float(model) > float(recency), f"{page}: recency wins:\n{result.stdout}"


def check_translations() -> None:
    """A Chinese guide has the commands of the English one, so it need not run as well."""

    def commands(page: Path) -> list[str]:
        steps = steps_of(page.read_text(encoding="utf-8"))
        return [re.sub(r" +# .*", "", step.script) for step in steps]

    translations = list(ROOT.glob("docs/guides/*.zh-CN.md"))
    assert translations
    for page in translations:
        english = page.with_name(page.name.replace(".zh-CN", ""))
        assert commands(page) == commands(english), f"{page} has other commands than {english}"


def usage_error(binary: Path, line: str) -> str:
    """Checks the subcommands and flags without running the command."""
    given = [word for word in shlex.split(line, comments=True)[1:] if word not in OTHER_FLAGS]
    arguments = itertools.takewhile(lambda word: word not in {">", "|", "&"}, given)
    command = [str(binary), *arguments, "--help"]
    result = subprocess.run(command, capture_output=True, encoding="utf-8", env={}, check=False)
    return result.stderr if result.returncode else ""


def parse_guides(binary: Path) -> None:
    assert usage_error(binary, "tagma count TRUE --no-such-flag")
    sections = ["start", "guides", "concepts", "operate"]
    pages = [page for section in sections for page in ROOT.glob(f"docs/{section}/*.md")]
    text = "\n".join(page.read_text(encoding="utf-8") for page in pages).replace("\\\n", " ")
    lines = sorted(set(re.findall(r"(?m)^ *(tagma .*)", text)))
    problems = [f"{line}\n{error}" for line in lines if (error := usage_error(binary, line))]
    assert lines and not problems, "\n".join(problems)
    print(f"parsed {len(lines)} commands", flush=True)


def main() -> None:
    binary = Path(sys.argv[1]).resolve()
    parse_guides(binary)
    check_translations()
    for page in sys.argv[2:] or PAGES:
        with tempfile.TemporaryDirectory() as work:
            run_page(binary, page, Path(work))
        print(f"ran {page}", flush=True)


if __name__ == "__main__":
    main()
