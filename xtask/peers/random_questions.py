"""The measurements of `cargo xtask bench questions`, with the argument and output of `compare.py`.

Without cargo, it takes the same flags instead of that argument; see `--help`.
"""

import argparse
import json
import sys
from pathlib import Path
from typing import Any

import compare
import environment

MEMBERS = 2_000_000
ITEMS_PER_MEMBER = 3


def plan_from_flags() -> dict[str, Any]:
    parser = argparse.ArgumentParser(description="Random questions about an imported shop")
    flag = parser.add_argument
    flag("--program", required=True, help="`tagma` binary; its kept data belongs to this path")
    flag("--baseline", help="earlier binary to measure in the same run")
    flag("--data", required=True, type=Path, help="directory for the kept data")
    flag("--scale", type=float, default=1, help="multiple of 2 million members, from 0.01 to 10")
    flag("--seed", type=int, default=7, help="seed of the questions")
    flag("--questions", type=int, help="number of questions (default: 100)")
    flag("--only", default="", help="kinds, `export` and numbers of questions, with commas")
    flag("--runs", "--repeats", type=int, default=3, help="number of rounds")
    flag("--calls", type=int, default=5, help="maximum calls in a round, up to 5")
    flag("--memory", help="memory budget of each server, such as 12GiB")
    flag("--no-peers", action="store_true", help="use the peers' recorded results and times")
    flag("--reload", action="store_true", help="import the files again")
    flag("--print", action="store_true", dest="print_only", help="only print the questions")
    plan = vars(parser.parse_args())
    people = round(MEMBERS * plan.pop("scale"))
    plan["data"].mkdir(parents=True, exist_ok=True)
    paths = {k: str(Path(plan[k]).absolute()) for k in ("program", "baseline", "data") if plan[k]}
    sizes = {"people": people, "events": people * ITEMS_PER_MEMBER, "tag_people": 0}
    return plan | paths | sizes | {"only": [part for part in plan["only"].split(",") if part]}


def main() -> None:
    # These need the packages of the environment.
    from questions import measure
    from session import Session, open_session

    has_plan = len(sys.argv) == 2 and sys.argv[1].startswith("{")
    session = Session(**(json.loads(sys.argv[1]) if has_plan else plan_from_flags()))
    if session.print_only:
        measure.print_questions(session)
        return
    with open_session(session):
        measure.Run(session).measure()
    # With a plan, the caller judges the reported failures.
    if session.failures and not has_plan:
        sys.exit(1)


if __name__ == "__main__":
    environment.enter(compare.PACKAGES)
    main()
