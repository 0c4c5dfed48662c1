"""Runs the commands of the READMEs and the first guides, and parses those of the other guides.

Usage: guides.py TAGMA [PAGE...]
"""

import contextlib
import itertools
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
TIMEOUT_SECONDS = 300

# The pages that bring their own data, and the directory in which the reader starts.
PAGES = {
    "README.md": ".",
    "README.zh-CN.md": ".",
    "docs/guides/purchases.md": "docs/examples/shop",
    "docs/start/data-engineer.md": "docs/examples/shop",
    "docs/start/service-developer.md": ".",
    "docs/start/sre.md": ".",
}
# A block with this command runs while the server is stopped.
OFFLINE = "tagma cluster recover"
# Placeholders for any number of flags.
OTHER_FLAGS = {"…", "$S3_FLAGS", "$TLS"}


@contextlib.contextmanager
def server(binary: Path, data: Path) -> Iterator[str]:
    """Yields the endpoint."""
    flags = [f"--data={data}", "--listen=127.0.0.1:0", "--metrics=127.0.0.1:0", "--http=off"]
    with subprocess.Popen(
        [binary, "up", *flags], stderr=subprocess.PIPE, text=True, env={"RUST_LOG": "off"}
    ) as process:
        try:
            ready = next((line for line in process.stderr or [] if line.startswith("ready:")), "")
            assert ready, "`tagma up` exited before it was ready"
            yield ready.split()[1]
        finally:
            process.terminate()


def words(text: str) -> str:
    """The text without layout, table borders and the details of a recovery."""
    text = re.sub(r"recovered index .*? as cluster \S+", "recovered", text)
    return " ".join(re.sub(r"[\u2500-\u257f]", " ", text).split())


def run_page(binary: Path, page: str, work: Path) -> None:
    """Runs the `sh` blocks. A `text` block that directly follows one must be in the output."""
    for directory in ["docs/examples", "proto"]:
        shutil.copytree(ROOT / directory, work / directory)
    (work / "bin").mkdir()
    (work / "bin/tagma").symlink_to(binary)
    text = (ROOT / page).read_text(encoding="utf-8")
    blocks = re.findall(r"(?ms)^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?", text)
    assert blocks, f"{page} has no commands"
    data = re.search(r"tagma up --data ([\w-]+)", text)
    environment = {name: value for name, value in os.environ.items() if "TAGMA_" not in name}
    environment |= {"PATH": f"{work}/bin:{os.environ['PATH']}", "TMPDIR": str(work)}
    for is_offline, group in itertools.groupby(blocks, lambda block: OFFLINE in block[0]):
        scripts, outputs = zip(*group, strict=True)
        with contextlib.ExitStack() as stack:
            if not is_offline:
                started = server(binary, work / (data[1] if data else "tagma-data"))
                environment["TAGMA_ENDPOINT"] = stack.enter_context(started)
            result = subprocess.run(
                ["bash", "-ec", "".join(scripts)],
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
        for output in outputs:
            assert words(output) in words(result.stdout), f"{page}:\n{output}\n{result.stdout}"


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
    for page in sys.argv[2:] or PAGES:
        with tempfile.TemporaryDirectory() as work:
            run_page(binary, page, Path(work))
        print(f"ran {page}", flush=True)


if __name__ == "__main__":
    main()
