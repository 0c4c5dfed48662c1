"""The server, data sets and reference libraries for the tests in `crates/predict/tests`.

Prints one line when it is ready. Each line of input is then a JSON array of a method of `Peer` and
its arguments, and each line of output is the result. The first argument is the `tagma` binary.
"""

import json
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
    environment.enter(PACKAGES)
    # This needs the packages of the environment.
    from prediction_methods import Peer

    with Peer(sys.argv[1]) as peer:
        print("ready", flush=True)
        for line in sys.stdin:
            method, *arguments = json.loads(line)
            with redirect_stdout(sys.stderr):
                result = getattr(peer, method)(*arguments)
            print(json.dumps(result), flush=True)


if __name__ == "__main__":
    main()
