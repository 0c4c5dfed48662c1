"""MkDocs hooks that make a site of the manual, whose Markdown is written for the repository."""

import posixpath
import re
from pathlib import Path
from typing import Any

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
# The path of a relative link, without its anchor.
LINK = re.compile(r"(?<=\]\()[^)#:\s]+(?=[#)])")
LIST_ITEM = re.compile(r"([-*]|\d+\.) ")
CHINESE = ".zh-CN.md"
# For each heading of docs/README.md that has Chinese pages below it.
CHINESE_HEADINGS = {
    "Start": "入门",
    "Concepts": "概念",
    "Load data": "数据接入",
    "Define tags and audiences": "标签与人群",
    "Query and analyze": "查询与分析",
    "Reach audiences": "触达",
}


def site_path(path: Path) -> str:
    """Files from outside docs/ are below repository/, and browsers show them as text."""
    if path.is_dir():
        return site_path(path / "README.md")
    if path.is_relative_to(DOCS):
        return path.relative_to(DOCS).as_posix()
    name = path.relative_to(ROOT).as_posix().removeprefix(".")
    return f"repository/{name}" + ("" if path.suffix == ".md" else ".txt")


def linked(source: Path, text: str) -> list[Path]:
    return [(source.parent / link).resolve() for link in LINK.findall(text)]


def on_config(config: MkDocsConfig) -> None:
    """Lists each page under the heading of docs/README.md below which it is first linked."""
    index = DOCS / "README.md"
    listed = {index, ROOT / "README.md"}
    navigation: list[Any] = [{"Home": ["README.md", "repository/README.md"]}]
    chinese: dict[str, list[str]] = {}
    section: list[Any] = []
    for level, title, text in re.findall(r"\n(###?) (.+)((?:\n(?!#).*)*)", index.read_text()):
        paths = dict.fromkeys(linked(index, text))
        pages = [site_path(path) for path in paths if path.suffix == ".md" and path not in listed]
        listed.update(paths)
        english = [page for page in pages if not page.endswith(CHINESE)]
        if translated := [page for page in pages if page.endswith(CHINESE)]:
            chinese[CHINESE_HEADINGS[title]] = translated
        if level == "##":
            section = english
            navigation.append({title: section})
        else:
            section.append({title: english})
    groups = [{title: pages} for title, pages in chinese.items()]
    config["nav"] = [*navigation, {"中文": [f"repository/README{CHINESE}", *groups]}]


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Adds what the pages link to outside docs/, and a listing for each linked directory."""
    pending = [*DOCS.rglob("*.md"), *ROOT.glob("README*.md")]
    seen: set[Path] = set()
    while pending:
        path = pending.pop()
        if (path / "README.md").is_file():
            path /= "README.md"
        if path in seen or not path.exists():
            continue
        seen.add(path)
        name = site_path(path)
        if path.is_dir():
            entries = sorted(path.glob("[!._]*"))
            links = [f"- [{entry.name}]({relative(entry, name)})" for entry in entries]
            text = "\n".join([f"# {path.relative_to(ROOT)}", "", *links])
            files.append(File.generated(config, name, content=text))
            pending += entries
        elif not path.is_relative_to(DOCS):
            files.append(File.generated(config, name, abs_src_path=str(path)))
        if path.suffix == ".md":
            pending += linked(path, path.read_text())


def relative(target: Path, page: str) -> str:
    return posixpath.relpath(site_path(target), posixpath.dirname(page) or ".")


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    name = page.file.src_uri
    if name.startswith(("internals/", "repository/CHANGELOG")):
        page.meta["search"] = {"boost": 0.2}
    if page.file.abs_src_path is None:
        return markdown
    source = Path(page.file.abs_src_path)
    directory = source.parent

    def relink(link: re.Match[str]) -> str:
        # MkDocs reports a target that does not exist.
        target = (directory / link[0]).resolve()
        return relative(target, name) if target.exists() else link[0]

    if "```mermaid" in markdown:
        markdown += f'\n\n<script src="{"../" * name.count("/")}assets/mermaid.js"></script>\n'
    # GitHub ignores a file name after a code block's language. Here it becomes the title.
    markdown = re.sub(r"(?m)^(```\w+) (.+)$", r'\1 title="\2"', markdown)
    return indent_lists(LINK.sub(relink, link_translation(markdown, source)))


def link_translation(markdown: str, source: Path) -> str:
    """Links to the page's Chinese version below the title, unless the page does so itself."""
    translation = source.with_suffix(CHINESE)
    if not translation.exists() or translation in linked(source, markdown):
        return markdown
    title, _, body = markdown.partition("\n")
    return f"{title}\n\n[中文]({translation.name})\n{body}"


def indent_lists(markdown: str) -> str:
    """Python-Markdown needs four spaces below a list item, where GitHub needs two or three."""
    lines: list[str] = []
    extra = 0
    is_code = False
    for line in markdown.splitlines():
        if line.startswith(" "):
            line = " " * extra + line
        elif line:
            is_code ^= line.startswith("```")
            item = None if is_code else LIST_ITEM.match(line)
            extra = max(0, 4 - item.end()) if item else 0
            if item:
                # It also needs an empty line between a block and the next item.
                lines.append("")
        lines.append(line)
    return "\n".join(lines)


def on_post_page(html: str, page: Page, **_: object) -> str:
    # GitHub removes the backslash before a pipe in a table's code, and Python-Markdown does not.
    html = re.sub(r"<td.*</td>", lambda cell: cell[0].replace("\\|", "|"), html)
    if page.file.src_uri.endswith(CHINESE):
        return html.replace('<html lang="en"', '<html lang="zh-CN"', 1)
    return html
