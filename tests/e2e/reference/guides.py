"""Runs the commands of the READMEs and the guides, and parses those of the other pages.

Usage: guides.py TAGMA [PAGE...] [--database URL]

Every command block under docs/guides and docs/start must run, or be in `EXEMPTIONS`. With
`--database`, only the section that imports a database runs. The URL includes the password.
"""

import argparse
import contextlib
import itertools
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import mocks
from code_blocks import Block, blocks_of

ROOT = Path(__file__).resolve().parents[3]
TIMEOUT_SECONDS = 300

# The pages whose `sh` blocks run, and the directory in which the reader starts.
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
    "docs/guides/wechat-sources.md": ".",
    "docs/start/data-engineer.md": "docs/examples/shop",
    "docs/start/project-templates.md": ".",
    "docs/start/service-developer.md": ".",
    "docs/start/sre.md": ".",
    "docs/start/tutorial.md": ".",
}
# The pages whose server runs with `--auth`.
NEED_AUTH = {"docs/guides/mcp.md"}
# The pages whose server may call the mock of WeCom.
NEED_WECOM = {"docs/guides/wechat-sources.md"}
ADMIN_TOKEN = "the-admin-token-of-the-guides-test"
# The default address of the HTTP API. Commands get that of the test's server instead.
DEFAULT_HTTP = "http://127.0.0.1:7780"
# An output that is introduced by these words depends on timing or on the day, and is not compared.
VARYING = re.compile(r"After a few seconds|For example")
# A block with this command runs while the server is stopped.
OFFLINE = "tagma cluster recover"
# The test has no pod, so the command after this prefix runs against the test's server.
IN_POD = "kubectl exec tagma-coordinator-0 -- "
# A command that starts a server. The test's server gets its variables and flags.
UP = re.compile(r"(?m)^((?:\w+=\S+ )*)tagma up\b(.*)\n")
# Placeholders for any number of flags.
OTHER_FLAGS = {"…", "$S3_FLAGS", "$TLS"}
# The coverage check must report each of these on a page that does not run.
UNTESTED_BLOCKS = [
    "```sh\ntagma count TRUE\n```",
    "```\ncurl localhost\n```",
    "~~~text\n$ tagma count TRUE\n~~~",
    "    NAME=value tagma up",
    "1. Count:\n\n    ```bash\n    tagma count TRUE\n    ```",
    "> ```sh\n> tagma count TRUE\n> ```",
]


class Section(NamedTuple):
    """A section about the reader's own data. All its command blocks run, on a separate server."""

    page: str
    heading: str
    # Creates what the section assumes.
    setup: str
    # Fails unless the commands had an effect.
    check: str


class Exemption(NamedTuple):
    """Exempts the blocks in which every line starts with one of the prefixes."""

    page: str
    prefixes: tuple[str, ...]
    reason: str


# tests/e2e/import/database.rs starts PostgreSQL, and runs this section with `--database`.
DATABASE_SECTION = Section(
    "docs/guides/import.md",
    "Import a database",
    setup="",
    check="tagma connector list | grep customers",
)
SECTIONS = [
    DATABASE_SECTION,
    Section(
        "docs/guides/purchases.md",
        "Converting definitions",
        setup="""tagma import orders.csv --yes
            echo '{tag: order_count, aggregate: {table: orders, function: count}}' > tag.yaml
            tagma apply -f tag.yaml""",
        check="tagma tag show order_count | grep purchase",
    ),
    Section(
        "docs/start/project-templates.md",
        "Use your tables",
        setup="tagma import docs/examples/tutorial/{members.xlsx,orders.csv} --yes",
        check="tagma count \"segment('layer_dormant')\"",
    ),
]
EXEMPTIONS = [
    Exemption(
        "docs/guides/dlt.md",
        ("pip install ", "export RUNTIME__"),
        "It installs packages. tests/e2e/python/dlt_sources.py runs the first script with them.",
    ),
    Exemption("docs/guides/links.md", ("EXISTS (",), "It is an expression, not a command."),
    Exemption(
        "docs/start/sre.md",
        ("docker ", "helm ", "kubectl create ", "kubectl get ", "kubectl wait "),
        "It needs a registry and Kubernetes. deploy/test/scenario.py installs and upgrades there.",
    ),
]


class Addresses(NamedTuple):
    grpc: str
    http: str


class Step(NamedTuple):
    """A command block, and the `text` blocks between it and the next one."""

    script: str
    outputs: list[str]


@contextlib.contextmanager
def server(directory: Path, command: list[str], variables: dict[str, str]) -> Iterator[Addresses]:
    ports = [f"--{name}=127.0.0.1:0" for name in ["listen", "metrics", "http"]]
    with subprocess.Popen(
        [*command, *ports],
        cwd=directory,
        stderr=subprocess.PIPE,
        text=True,
        env={"RUST_LOG": "off", "TZ": "UTC"} | variables,
    ) as process:

        def address(label: str) -> str:
            found = next((line for line in process.stderr or [] if line.startswith(label)), "")
            assert found, "`tagma up` exited before it was ready"
            return found.split()[1]

        try:
            yield Addresses(grpc=address("ready:"), http=address("console:"))
        finally:
            process.terminate()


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


def read(page: str) -> str:
    return (ROOT / page).read_text(encoding="utf-8")


def section_of(page: str, block: Block) -> Section | None:
    return next((one for one in SECTIONS if (one.page, one.heading) == (page, block.heading)), None)


def is_run(page: str, block: Block) -> bool:
    has_section = section_of(page, block) is not None
    return page in PAGES and block.has_commands() and (block.language == "sh" or has_section)


def steps_of(page: str, section: Section | None) -> list[Step]:
    """The steps of the section or, for `None`, of the rest of the page."""
    steps: list[Step] = []
    for block in blocks_of(read(page)):
        if section_of(page, block) != section:
            continue
        if is_run(page, block):
            steps.append(Step(block.content.replace(IN_POD, ""), []))
        elif steps and block.language == "text" and not VARYING.search(block.introduction):
            steps[-1].outputs.append(block.content)
    return steps


def with_database(script: str, url: str) -> str:
    """Replaces the placeholders. `--yes` answers the questions that a terminal would ask."""
    parts = urllib.parse.urlsplit(url)
    example = f"{parts.scheme}://tagma@db.example.com/shop"
    assert example in script, f"the guide does not import {example}:\n{script}"
    script = script.replace(example, url.replace(f":{parts.password}@", "@") + " --yes")
    return script.replace("db.example.com", str(parts.hostname)).replace("…", str(parts.password))


def with_wecom_mock(document: str, url: str) -> str:
    mocked, count = re.subn(r"(?m)^wecom:\n", f"wecom:\n  endpoint: {url}\n", document)
    accounts = re.findall(r"\b(?:corp_id|app_id):", document)
    assert count == len(accounts), f"this document would call the real service:\n{document}"
    return mocked


def run_page(binary: Path, page: str, section: Section | None = None, database: str = "") -> None:
    """Does what the page says: installs its template, saves its files and runs its commands."""
    text = read(page)
    steps = steps_of(page, section)
    assert steps, f"{page} has no commands"
    if database:
        steps[0] = steps[0]._replace(script=with_database(steps[0].script, database))
    install = re.search(r"`(tagma init --template \w+ --install)`", text.rpartition("```sh")[0])
    if section:
        steps = [Step(f"{section.setup}\n", []), *steps, Step(f"{section.check}\n", [])]
    elif install:
        steps.insert(0, Step(f"{install[1]}\n", []))
    with tempfile.TemporaryDirectory() as directory, mocks.serve(mocks.WecomHandler) as wecom:
        work = Path(directory)
        for copied in ["docs/examples", "proto"]:
            shutil.copytree(ROOT / copied, work / copied)
        (work / "bin").mkdir()
        (work / "bin/tagma").symlink_to(binary)
        saved = re.findall(r"(?s)[Ss]ave (?:this|it) as\s`(\S+)`.*?```yaml\n(.*?)```", text)
        for name, document in saved:
            mocked = with_wecom_mock(document, wecom)
            (work / PAGES[page] / name).write_text(mocked, encoding="utf-8")
        run_steps(page, steps, work, has_sample_data=bool(install))
    print(f"ran {page}" + (f": {section.heading}" if section else ""), flush=True)


def run_steps(page: str, steps: list[Step], work: Path, has_sample_data: bool) -> None:
    """The `text` blocks that follow the commands must be in the output."""
    environment = {name: value for name, value in os.environ.items() if "TAGMA_" not in name}
    environment |= {"PATH": f"{work}/bin:{os.environ['PATH']}", "TMPDIR": str(work)}
    command = [f"{work}/bin/tagma", "up"]
    variables = {}
    if up := UP.search("".join(step.script for step in steps)):
        variables = {name: value for name, value in re.findall(r"(\w+)=(\S+)", up[1])}
        command += shlex.split(up[2], comments=True)
    elif data := re.search(r"tagma up --data ([\w-]+)", read(page)):
        command.append(f"--data={data[1]}")
    if page in NEED_AUTH:
        (work / "admin-token").write_text(ADMIN_TOKEN, encoding="utf-8")
        command += ["--auth", f"--admin-token-file={work}/admin-token"]
        environment["TAGMA_TOKEN"] = ADMIN_TOKEN
    if page in NEED_WECOM:
        command.append("--channel-hosts=127.0.0.1")
        variables |= mocks.WECOM_SECRETS
    for is_offline, group in itertools.groupby(steps, lambda step: OFFLINE in step.script):
        scripts, outputs = zip(*group, strict=True)
        script = UP.sub("", "".join(scripts), count=1)
        assert not UP.search(script), f"{page} starts a second server: add a `Section`"
        with contextlib.ExitStack() as stack:
            if not is_offline:
                addresses = stack.enter_context(server(work, command, variables))
                environment["TAGMA_ENDPOINT"] = addresses.grpc
                script = script.replace(DEFAULT_HTTP, addresses.http)
            if "$OPENLINEAGE_URL" in script:
                environment["OPENLINEAGE_URL"] = stack.enter_context(
                    mocks.serve(mocks.LineageHandler)
                )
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
        printed = words(result.stdout, has_sample_data)
        for output in itertools.chain.from_iterable(outputs):
            assert words(output, has_sample_data) in printed, f"{page}:\n{output}\n{result.stdout}"
        for model, recency in re.findall(r"AUC (\S+) .* by recency: (\S+)", result.stdout):
            assert float(model) > float(recency), f"{page}: recency wins:\n{result.stdout}"


def coverage_problems(pages: dict[str, str]) -> list[str]:
    """The command blocks that neither run nor are exempt, and the entries that match no block."""
    problems = []
    unused: set[Section | Exemption | None] = {*SECTIONS, *EXEMPTIONS}
    for page, text in pages.items():
        for block in filter(Block.has_commands, blocks_of(text)):
            lines = list(filter(None, block.content.replace("\\\n", " ").splitlines()))
            exemptions = {
                one
                for one in EXEMPTIONS
                if one.page == page and all(line.startswith(one.prefixes) for line in lines)
            }
            if is_run(page, block):
                unused.discard(section_of(page, block))
            elif exemptions:
                unused -= exemptions
            else:
                problems.append(
                    f"{page}:{block.line}: no test runs this block. Fence it as `sh` and list the "
                    f"page in PAGES, or add it to SECTIONS or EXEMPTIONS:\n{block.content}"
                )
    return problems + [f"no block matches {entry}" for entry in unused]


def check_coverage() -> None:
    """A Chinese page has the commands of the English one, so it need not run as well."""

    def commands(text: str) -> list[str]:
        blocks = filter(Block.has_commands, blocks_of(text))
        return [re.sub(r" +# .*", "", block.content) for block in blocks]

    paths = [*ROOT.glob("docs/guides/*.md"), *ROOT.glob("docs/start/*.md")]
    names = sorted(path.relative_to(ROOT).as_posix() for path in paths)
    pages = {name: read(name) for name in names if ".zh-CN" not in name}
    problems = coverage_problems(pages)
    for name in names:
        english = name.replace(".zh-CN", "")
        if commands(read(name)) != commands(pages[english]):
            problems.append(f"{name} has other commands than {english}")
    assert not problems, "\n".join(problems)
    for block in UNTESTED_BLOCKS:
        assert coverage_problems(pages | {"new.md": f"Run:\n\n{block}\n"}), f"missed:\n{block}"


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
    parser = argparse.ArgumentParser()
    parser.add_argument("binary", type=Path)
    parser.add_argument("pages", nargs="*", default=list(PAGES))
    parser.add_argument("--database")
    arguments = parser.parse_args()
    binary = arguments.binary.resolve()
    if arguments.database:
        run_page(binary, DATABASE_SECTION.page, DATABASE_SECTION, arguments.database)
        return
    check_coverage()
    parse_guides(binary)
    for page in arguments.pages:
        run_page(binary, page)
        for section in SECTIONS:
            if section.page == page and section != DATABASE_SECTION:
                run_page(binary, page, section)


if __name__ == "__main__":
    main()
