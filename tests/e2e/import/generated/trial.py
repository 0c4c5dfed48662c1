"""Imports one shop into a new server, answers the questions, and compares the totals."""

import json
import shlex
import shutil
import subprocess
import tempfile
from dataclasses import dataclass, field
from decimal import Decimal
from pathlib import Path
from typing import Literal

from answers import answer
from history import Figures

from questions import find_questions
from server import Server, ServerError, serve
from shop import Shop, generate

MAX_ROUNDS = 8
# `broken` is a failure of the server or a timeout, which says nothing about the proposal.
Outcome = Literal["right", "asked", "wrong", "wrong_after_answers", "refused", "broken"]


@dataclass
class Result:
    seed: int
    style: str
    features: list[str]
    expected: Figures
    outcome: Outcome = "broken"
    found: Figures | None = None
    answers: dict[str, str] = field(default_factory=dict)
    unanswered: list[str] = field(default_factory=list)  # The keys of the last questions.
    error: str = ""
    transcript: str = ""

    @property
    def passed(self) -> bool:
        return self.outcome in ("right", "asked")


def run(server: Server, result: Result, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Runs a command, and records its output and its last error line in the result."""
    done = server.run(*arguments)
    output = done.stdout + done.stderr
    result.transcript += f"$ tagma {shlex.join(arguments)}\n{output}[exit {done.returncode}]\n\n"
    lines = output.strip().splitlines() or [f"exit code {done.returncode}"]
    errors = [line for line in lines if line.startswith("error")]
    result.error = (errors or lines)[-1] if done.returncode else ""
    return done


def read_figures(server: Server, result: Result) -> Figures | None:
    shown = run(server, result, "event", "show", "purchase", "--output", "json")
    if shown.returncode:
        return None
    try:
        purchase = json.loads(shown.stdout)
        cents = round(Decimal(purchase["net_amount"] or 0) * 100)
        return Figures(cents, int(purchase["occurrences"]), int(purchase["people"]))
    except (ArithmeticError, KeyError, TypeError, ValueError) as error:
        raise ServerError(f"unexpected output of `tagma event show`: {error!r}") from error


def import_shop(server: Server, shop: Shop, files: Path, result: Result) -> Outcome:
    for remaining in range(MAX_ROUNDS, -1, -1):
        done = run(server, result, "import", str(files), "--yes", *result.answers.values())
        if done.returncode == 0:
            result.found = read_figures(server, result)
            if result.found == shop.truth:
                return "asked" if result.answers else "right"
            return "wrong_after_answers" if result.answers else "wrong"
        output = done.stdout + "\n" + done.stderr
        answers = result.answers | answer(shop, output)
        if answers == result.answers or not remaining:
            result.unanswered = [question.key for question in find_questions(output)]
            break
        result.answers = answers
    return "refused"


def run_trial(binary: Path, seed: int, style: str, keep: Path | None) -> Result:
    shop = generate(seed, style)
    result = Result(seed, style, shop.layout.features(), shop.truth)
    with tempfile.TemporaryDirectory(prefix="tagma-shop-") as temporary:
        directory = Path(temporary) / "shop"
        files = shop.write(directory)
        try:
            with serve(binary, Path(temporary) / "data", directory / "server.log") as server:
                result.outcome = import_shop(server, shop, files, result)
        except ServerError as error:
            result.error = str(error)
        if keep:
            # A shop from an earlier run must not look like a failure of this one.
            target = keep / f"{seed}-{style}"
            if (target / "truth.json").exists():
                shutil.rmtree(target)
            if not result.passed:
                (directory / "output.txt").write_text(result.transcript, encoding="utf-8")
                shutil.copytree(directory, target, dirs_exist_ok=True)
    return result
