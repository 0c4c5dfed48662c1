"""Numbers the questions of a seed. Each depends only on the seed and its own number."""

from collections.abc import Callable
from dataclasses import dataclass
from random import Random

from timing import TAGMA

from . import ad_hoc, audiences, charts, forms, sql_tags
from .question import Question
from .text import spellings
from .vocabulary import Draw

# The names are values of `--only`, as in `QUESTION_PARTS` of `xtask/src/bench/peers.rs`.
KINDS: dict[str, Callable[[Draw], Question]] = {
    "audiences": audiences.question,
    "charts": charts.question,
    "form-tags": forms.question,
    "sql-tags": sql_tags.question,
    "ad-hoc": ad_hoc.question,
}
SQL_KINDS = ["sql-tags", "ad-hoc"]
# This share of the questions is asked in all its spellings, and the others in a random one.
RESPELLED_PERCENT = 35


@dataclass(frozen=True)
class NumberedQuestion:
    number: int
    kind: str
    question: Question
    # The texts that Tagma gets.
    spellings: list[str]

    def __str__(self) -> str:
        texts = (text.replace("\n", "\n       ") for text in self.spellings)
        lines = [f"    {letter}) {text}" for letter, text in zip("abc", texts, strict=False)]
        return "\n".join([f"{self.number}. {self.kind}", *lines])


def numbered(seed: int, number: int) -> NumberedQuestion:
    """The kinds take turns, from number 1."""
    kind = list(KINDS)[(number - 1) % len(KINDS)]
    draw = Draw(Random(f"{seed}/{number}"), is_sql=kind in SQL_KINDS)
    is_respelled = draw.chance(RESPELLED_PERCENT)
    question = KINDS[kind](draw)
    texts = spellings(question.tagma, TAGMA)
    return NumberedQuestion(number, kind, question, texts if is_respelled else texts[:1])
