"""Scores `tagma import` on generated shops, and exits with 1 unless the requirement holds.

Each shop must be right, immediately or after its owner's answers. In each style with real
headers, at least 80% must be right without an answer.
"""

import shutil
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from options import shop_parser
from report import describe, feature_summary, style_summary, violations
from trial import Result, run_trial


def main() -> int:
    parser = shop_parser(__doc__)
    parser.add_argument("--binary", required=True, help="path of the tagma binary")
    parser.add_argument("--jobs", type=int, default=2, help="concurrent servers (default: 2)")
    parser.add_argument("--keep", type=Path, help="directory for failing shops and their output")
    parser.add_argument("--verbose", action="store_true", help="print every shop and all output")
    options = parser.parse_args()
    binary = shutil.which(options.binary)
    if binary is None:
        parser.error(f"--binary must be an executable file: {options.binary}")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")

    # After SIGTERM, as after Ctrl-C, the running trials end and stop their servers.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    results: list[Result] = []
    pool = ThreadPoolExecutor(options.jobs)
    try:
        trials = [
            pool.submit(run_trial, Path(binary).absolute(), seed, style, options.keep)
            for seed in options.seeds
            for style in options.styles
        ]
        for trial in trials:
            result = trial.result()
            results.append(result)
            if options.verbose:
                print(result.transcript, end="")
            if options.verbose or not result.passed:
                print(describe(result), flush=True)
    except KeyboardInterrupt:
        print(f"interrupted after {len(results)} imports", file=sys.stderr)
        return 130
    finally:
        pool.shutdown(cancel_futures=True)

    print("", *feature_summary(results), "", *style_summary(results), sep="\n")
    problems = violations(results)
    print(*[f"FAIL: {problem}" for problem in problems] or ["PASS"], sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
