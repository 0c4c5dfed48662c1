"""The part `lookalike`: a lookalike beside TGI, for the same audiences and the same 100 tags."""

import statistics
import time
from contextlib import ExitStack
from datetime import date, timedelta
from typing import Any

from data import WIDE_ATTRIBUTES
from server import Client
from session import Session, heading, report
from timing import TAGMA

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
    servers = session.servers(session.dataset(people, 0, is_wide=True))
    for server in servers:
        server.prepare(TAGS | SELECTOR, session.reload)
        server.publish()
    with ExitStack() as stack:
        for server in servers:
            stack.enter_context(server.running())
        clients = {each.name: each.client for each in servers if each.client.serves("Lookalike")}
        for client in clients.values():
            both(client, 0)
        # Workers cache their counts of all people, which only helps if the deciles are the same.
        cases = {"the same": [0] * session.runs, "a new": list(range(1, session.runs + 1))}
        for case, numbers in cases.items():
            rounds = [{name: both(client, n) for name, client in clients.items()} for n in numbers]
            tgi_ms = statistics.median(each[TAGMA][0] for each in rounds)
            costs = {name: statistics.median(each[name][1] for each in rounds) for name in clients}
            what, ms = f"lookalike, {case} audience each call", costs[TAGMA]
            session.record_costs(what, costs)
            beside = {"ms": ms, "TGI ms": tgi_ms}
            report(what, ms / tgi_ms, "times TGI", beside, at_most=3, judged=people == FULL_SIZE)
