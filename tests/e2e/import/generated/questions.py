"""Finds the questions in the output of a failed import."""

import re
from dataclasses import dataclass, field

ANSWER = re.compile(r"""--answer[ =](?:'([^'=\s]+)=([^']*)'|([^'"`=\s]+)=([^\s`]*))""")
STATUS_FLAG = re.compile(r"--(?:counted|pending|cancelled|refunded)(?:[ =]'([^']*)'|=([^\s'`]+))")
STATUS_LINE = re.compile(r"^\s+'(.*)': [\d,]+ \w+ of ", re.MULTILINE)


@dataclass
class Question:
    key: str
    options: list[str] = field(default_factory=list)
    assumed: str | None = None

    @property
    def table(self) -> str:
        return self.key.partition(".")[0] if "." in self.key else ""

    @property
    def topic(self) -> str:
        return self.key.split(".", 1)[-1]


def find_questions(output: str) -> list[Question]:
    questions: dict[str, Question] = {}
    for line in output.splitlines():
        for quoted_key, quoted, key, bare in ANSWER.findall(line):
            question = questions.setdefault(quoted_key or key, Question(quoted_key or key))
            option = quoted or bare.rstrip(":,;.")
            if option not in question.options:
                question.options.append(option)
            if line.rstrip().endswith("(assumed)"):
                question.assumed = option
    return list(questions.values())


def find_statuses(output: str) -> list[str]:
    """The statuses that need a class."""
    flagged = [quoted or bare for quoted, bare in STATUS_FLAG.findall(output)]
    return list(dict.fromkeys(STATUS_LINE.findall(output) + flagged))
