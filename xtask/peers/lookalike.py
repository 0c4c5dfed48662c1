"""The part `lookalike`: a lookalike beside TGI, for the same audiences and the same 100 tags."""

import statistics
import time
from datetime import date, timedelta
from typing import Any

from data import WIDE_ATTRIBUTES
from server import Client
from session import Session, heading, report

FULL_SIZE = 5_000_000
TAGS = {name: f"source: customers.{name}" for name in WIDE_ATTRIBUTES}
# The audiences read a further tag, so that none of the 100 is left out.
SELECTOR = {"selector": "source: customers.joined"}


def timed(client: Client, method: str, **fields: Any) -> tuple[float, Any]:
    started = time.perf_counter()
    response = client.call(method, **fields)
    return (time.perf_counter() - started) * 1000, response


def both(client: Client, number: int) -> tuple[float, float]:
    """The milliseconds of TGI and of a lookalike, for 5% of the people."""
    start = date(2020, 1, 1) + timedelta(days=number * 97 % 1_700)
    audience = {"expr": f"selector BETWEEN '{start}' AND '{start + timedelta(days=89)}'"}
    tgi_ms, tgi = timed(client, "Tgi", target=audience, tags=[{"tag": name} for name in TAGS])
    ms, found = timed(client, "Lookalike", spec={"audience": audience})
    if (found.source, found.candidates, len(found.tags)) != (tgi.target, tgi.rest, len(TAGS)):
        raise RuntimeError("the lookalike did not score all people by all tags")
    return tgi_ms, ms


def measure(session: Session) -> None:
    if not session.selects("lookalike"):
        return
    people = session.people // 4
    heading(f"{people:,} people with {len(TAGS)} tags")
    server = session.servers(session.dataset(people, 0, is_wide=True))[0]
    server.prepare(TAGS | SELECTOR, session.reload)
    server.publish()
    with server.running():
        both(server.client, 0)
        # Workers cache their counts of all people, which only helps if the deciles are the same.
        cases = {"the same": [0] * session.runs, "a new": list(range(1, session.runs + 1))}
        for case, numbers in cases.items():
            rounds = [both(server.client, number) for number in numbers]
            tgi_ms, ms = (statistics.median(times) for times in zip(*rounds, strict=True))
            what, beside = f"lookalike, {case} audience each call", {"ms": ms, "TGI ms": tgi_ms}
            report(what, ms / tgi_ms, "times TGI", beside, at_most=3, judged=people == FULL_SIZE)
