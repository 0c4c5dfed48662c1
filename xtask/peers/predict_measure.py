"""Trains and scores a predicted tag, and then does the same with DuckDB and LightGBM."""

import math
import multiprocessing
import statistics
import time
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime
from typing import Any

import predict_lightgbm
from data import SPAN_SECONDS, START_SECONDS, Dataset
from large import MEMORY, sampling
from predict_lightgbm import Feature, PeerResult, Task
from server import Server
from session import MIB, Session, heading, report
from timing import TAGMA

FULL_SIZE = 20_000_000
TAG = "will_pay"
EVENT = "pay"
HORIZON_DAYS = 14
DEFINITION = f"predict: {{table: events, event: {EVENT}, horizon: {HORIZON_DAYS}}}"
# Noon of the day after the last event.
AS_OF_SECONDS = START_SECONDS + SPAN_SECONDS + 12 * 3_600
# The features of this many people are compared.
COMPARED_PEOPLE = 50
AUC_LOSS_MAX = 0.02


@dataclass
class TagmaResult:
    seconds: list[float]
    anonymous_bytes: int
    resident_bytes: int
    scored: int
    model: Any
    # By person. None is a missing value.
    features: dict[int, dict[Feature, float | None]]


def measure(session: Session) -> None:
    session = replace(session, memory=session.memory or MEMORY)
    heading(f"{session.people:,} people, {session.events:,} events, --memory {session.memory}")
    dataset = session.dataset(session.people, session.events)
    results = {each.name: run(session, dataset, each) for each in session.servers(dataset)}
    costs = {name: statistics.median(result.seconds) for name, result in results.items()}
    session.record_costs("training and scoring", costs)
    ours = results[TAGMA]
    auc = ours.model.predict.model.auc.value
    beside = {
        "first run s": ours.seconds[0],
        "people scored": ours.scored,
        "AUC": auc,
        "AUC of recency": ours.model.predict.baseline.auc.value,
        "peak anonymous MiB": ours.anonymous_bytes / MIB,
        "peak resident MiB": ours.resident_bytes / MIB,
    }
    report("Tagma: training and scoring", costs[TAGMA], "s", beside)
    if session.no_peers:
        return
    peer = run_peer(session, dataset, ours)
    check_same_work(ours, peer)
    seconds = statistics.median(sum(steps.values()) for steps in peer.rounds)
    beside = {
        f"{step} s": statistics.median(r[step] for r in peer.rounds) for step in peer.rounds[0]
    }
    beside |= {"AUC": peer.auc, "trees": peer.trees, "peak resident MiB": peer.resident_bytes / MIB}
    report("DuckDB and LightGBM: training and scoring", seconds, "s", beside)
    judged, ratio = session.people >= FULL_SIZE, costs[TAGMA] / seconds
    report("training and scoring", ratio, "times the peer's time", {}, at_most=0.5, judged=judged)
    loss, limit = 100 * (peer.auc - auc), 100 * AUC_LOSS_MAX
    report(
        "AUC on the latest period", loss, "points below LightGBM", {}, at_most=limit, judged=judged
    )


def run(session: Session, dataset: Dataset, server: Server) -> TagmaResult:
    server.prepare({}, session.reload)
    with server.running():
        server.define({TAG: DEFINITION})
        seconds = []
        with sampling(server) as peaks:
            for _ in range(session.runs):
                started = time.perf_counter()
                response = server.client.run_tags([TAG], as_of_unix_us=AS_OF_SECONDS * 1_000_000)
                at = {"at_least": response.log_index}
                scored = server.client.call("Count", expr=f"{TAG} IS NOT NULL", at=at).count
                seconds.append(time.perf_counter() - started)
                print(f"  {server.name}: {seconds[-1]:.1f} s")
        people = [dataset.person(number) for number in range(COMPARED_PEOPLE)]
        return TagmaResult(
            seconds,
            peaks.anonymous_bytes,
            server.peak_memory_bytes(),
            scored,
            server.client.call("GetModel", tag=TAG),
            {person: explained_features(server, person) for person in people},
        )


def explained_features(server: Server, person: int) -> dict[Feature, float | None]:
    name = f"crm_id:C{person:09}"
    found = server.client.call("ExplainScore", tag=TAG, person=name, all_features=True)
    values = {}
    for reason in found.features:
        own = reason.feature
        feature = Feature(own.measure, own.days, own.value, of_outcome=bool(own.events))
        values[feature] = reason.number if reason.HasField("number") else None
    return values


def run_peer(session: Session, dataset: Dataset, ours: TagmaResult) -> PeerResult:
    """In a process of its own, whose peak memory is that of the peer alone."""
    periods = ours.model.predict
    task = Task(
        dataset.file("events"),
        dataset.people,
        EVENT,
        HORIZON_DAYS,
        [date.fromisoformat(day) for day in periods.training_cutoffs],
        date.fromisoformat(periods.validation_cutoff),
        datetime.fromtimestamp(AS_OF_SECONDS, UTC).date(),
        list(ours.features),
    )
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
        return pool.submit(predict_lightgbm.measure, task, session.runs).result()


def check_same_work(ours: TagmaResult, peer: PeerResult) -> None:
    """Both scored the same number of people, and the features of Tagma's model are the peer's."""
    if ours.scored != peer.scored:
        raise RuntimeError(f"Tagma scored {ours.scored} people, and the peer {peer.scored}")
    if {person for person, values in ours.features.items() if values} != set(peer.features):
        raise RuntimeError("different people have features")
    for person, values in ours.features.items():
        for feature, value in values.items():
            theirs = peer.features[person][feature]
            if not is_same(value, theirs):
                raise RuntimeError(f"{feature} of person {person}: {value}, not {theirs}")


def is_same(one: float | None, other: float | None) -> bool:
    if one is None or other is None:
        return one is other
    # Models use single precision.
    return math.isclose(one, other, rel_tol=1e-5, abs_tol=1e-6)
