"""Summarizes the results, and checks them against the requirement."""

import shlex
from collections import Counter
from typing import get_args

from trial import Outcome, Result

MIN_PERCENT_WITHOUT_ANSWERS = 80


def describe(result: Result) -> str:
    parts = [
        f"{result.outcome}: seed {result.seed} {result.style} [{' '.join(result.features)}]",
        f"expected {result.expected}",
        f"found {result.found or 'no purchase'}",
    ]
    if result.answers:
        parts.append(f"answered {shlex.join(result.answers.values())}")
    if result.unanswered:
        parts.append(f"still asks {', '.join(result.unanswered)}")
    if result.error:
        parts.append(result.error)
    return "; ".join(parts)


def by_style(results: list[Result]) -> dict[str, list[Result]]:
    styles = dict.fromkeys(result.style for result in results)
    return {style: [one for one in results if one.style == style] for style in styles}


def percent_right(results: list[Result]) -> float:
    return 100 * sum(result.outcome == "right" for result in results) / len(results)


def style_summary(results: list[Result]) -> list[str]:
    lines = []
    for style, shops in by_style(results).items():
        counts = Counter(result.outcome for result in shops)
        outcomes = ", ".join(f"{counts[outcome]} {outcome}" for outcome in get_args(Outcome))
        line = f"{style}: {len(shops)} shops, {outcomes}; {percent_right(shops):.1f}% right"
        if asked := [len(result.answers) for result in shops if result.outcome == "asked"]:
            line += f"; answers if asked: mean {sum(asked) / len(asked):.1f}, maximum {max(asked)}"
        lines.append(line)
    return lines


def feature_summary(results: list[Result]) -> list[str]:
    """For each feature and style, the shares of shops that failed and that needed answers."""

    def having(feature: str, shops: list[Result]) -> list[Result]:
        return [result for result in shops if feature in result.features]

    def failed(shops: list[Result]) -> float:
        return sum(not result.passed for result in shops) / max(1, len(shops))

    def cell(shops: list[Result]) -> str:
        asked = sum(result.outcome == "asked" for result in shops) / max(1, len(shops))
        return f"{failed(shops):.0%} / {asked:.0%}"

    styles = by_style(results)
    features = {feature for result in results for feature in result.features}
    lines = [f"{'failed / asked':<30}{'runs':>6}" + "".join(f"{style:>14}" for style in styles)]
    for feature in sorted(features, key=lambda one: (-failed(having(one, results)), one)):
        shares = "".join(f"{cell(having(feature, shops)):>14}" for shops in styles.values())
        lines.append(f"{feature:<30}{len(having(feature, results)):>6}{shares}")
    return lines


def violations(results: list[Result]) -> list[str]:
    """The parts of the requirement that do not hold."""
    problems = []
    if failed := sum(not result.passed for result in results):
        problems.append(f"{failed} of {len(results)} imports are not right, even with answers")
    for style, shops in by_style(results).items():
        if style != "anonymous" and percent_right(shops) < MIN_PERCENT_WITHOUT_ANSWERS:
            problems.append(
                f"{percent_right(shops):.1f}% of the `{style}` shops are right without an answer, "
                f"and {MIN_PERCENT_WITHOUT_ANSWERS}% are required"
            )
    return problems
