"""The data sets and reference libraries for the tests in `tests/e2e/predictions`.

Prints one line when it is ready. Each line of input is then a JSON array of a function of
`prediction_methods` and its arguments, and each line of output is the result.
"""

import json
import os
import sys
from contextlib import redirect_stdout

import environment
import journey

PACKAGES = [
    *journey.PACKAGES,
    "autograd==1.9.1",
    "dill==0.4.1",
    "lifetimes==0.11.3",
    "lightgbm==4.7.0",
]


def main() -> None:
    # Tests run side by side.
    os.environ["OMP_NUM_THREADS"] = "1"
    environment.enter(PACKAGES)
    # This needs the packages of the environment.
    import prediction_methods

    print("ready", flush=True)
    for line in sys.stdin:
        name, *arguments = json.loads(line)
        with redirect_stdout(sys.stderr):
            result = getattr(prediction_methods, name)(*arguments)
        print(json.dumps(result), flush=True)


if __name__ == "__main__":
    main()
