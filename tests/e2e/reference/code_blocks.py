"""The fenced and indented code blocks of a Markdown page."""

import re
import textwrap
from collections.abc import Iterator
from typing import NamedTuple

# Blocks in any other language, or without one, count as commands.
DATA_LANGUAGES = {"csv", "json", "python", "sql", "text", "yaml"}
ELEMENT = re.compile(
    r"^## (?P<heading>.*)"
    r"|^(?P<margin>[ >]*)(?P<fence>```+|~~~+)(?P<language>.*)\n"
    r"(?P<fenced>(?:.*\n)*?)[ >]*(?P=fence)"
    r"|(?<=\n\n)(?P<indented>(?:(?: {4}|\t)(?! *(?:```|~~~)).*\n)+)",
    re.MULTILINE,
)


class Block(NamedTuple):
    line: int
    # The level-2 heading above the block.
    heading: str
    # The last line of text before the block.
    introduction: str
    # Empty for an indented block.
    language: str
    content: str

    def has_commands(self) -> bool:
        has_tagma = re.search(r"(?m)^ *(\$ )?tagma [a-z]", self.content)
        return self.language not in DATA_LANGUAGES or bool(has_tagma)


def blocks_of(text: str) -> Iterator[Block]:
    heading = ""
    for match in ELEMENT.finditer(text):
        if match["heading"] is not None:
            heading = match["heading"]
            continue
        if match["fence"]:
            content = re.sub(f"(?m)^{match['margin']}", "", match["fenced"])
        else:
            content = textwrap.dedent(match["indented"])
        before = text[: match.start()]
        yield Block(
            line=before.count("\n") + 1,
            heading=heading,
            introduction=before.rstrip().rpartition("\n")[2],
            language=(match["language"] or "").strip(),
            content=content,
        )
