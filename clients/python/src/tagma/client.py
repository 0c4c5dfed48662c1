"""What people ask Tagma from Python, in the words of the command line.

Every answer is a function of an index of the log and of what `now()` meant. Both come with it, so
that the next question can be about the same state: `at`.
"""

from __future__ import annotations

import dataclasses
import json
import os
import time
import uuid
import warnings
from collections.abc import Callable, Iterable, Mapping
from typing import Any

import grpc
import pandas as pd

from tagma import frames
from tagma.base import warn
from tagma.bulk_lookup import BulkLookupMethods
from tagma.catalog.v1 import catalog_service_pb2 as catalog
from tagma.catalog.v1.catalog_service_pb2_grpc import CatalogServiceStub
from tagma.children import await_children, waiting_warnings
from tagma.credentials import Credentials
from tagma.definitions import DefinitionMethods
from tagma.delivery.v1 import channel_service_pb2 as channels
from tagma.delivery.v1 import delivery_service_pb2 as deliveries
from tagma.delivery.v1.channel_service_pb2_grpc import ChannelServiceStub
from tagma.delivery.v1.delivery_service_pb2_grpc import DeliveryServiceStub
from tagma.errors import TagmaError
from tagma.exports import ExportMethods, await_refresh, check_omitted, report_omitted
from tagma.identity.v1 import identity_service_pb2 as identity
from tagma.identity.v1.identity_service_pb2_grpc import IdentityServiceStub
from tagma.insight.v1 import insight_service_pb2 as insight
from tagma.insight.v1.insight_service_pb2_grpc import InsightServiceStub
from tagma.line import Attempts, Line, is_retryable
from tagma.lists import ListMethods
from tagma.loads import LoadMethods
from tagma.lookup import Lookup, names, results, typed_columns, with_values
from tagma.parameters import bind
from tagma.profile.v1.profile_service_pb2 import LookupRequest
from tagma.profile.v1.profile_service_pb2_grpc import ProfileServiceStub
from tagma.push import Pushed, push, replace_table
from tagma.segment.v1 import segment_service_pb2 as segment
from tagma.segment.v1.expression_pb2 import Expression
from tagma.segment.v1.segment_service_pb2 import ReadAt
from tagma.segment.v1.segment_service_pb2_grpc import SegmentServiceStub
from tagma.slots import SlotMethods
from tagma.sql.v1 import sql_service_pb2 as sql
from tagma.sql.v1.sql_service_pb2_grpc import SqlServiceStub
from tagma.tag.v1 import tag_service_pb2 as tag
from tagma.tag.v1.tag_service_pb2_grpc import TagServiceStub

# Tags and segments of one question about a person: far below what an expression may hold.
ASKED_AT_ONCE = 100
# Seconds for which SQL may think before rows come: the cluster has a limit of its own.
SQL_PATIENCE = 24 * 60 * 60.0
# The most addresses that one call of SetConsent accepts.
ADDRESSES_PER_CALL = 100_000
# Seconds between two polls of a delivery.
POLL_INTERVAL = 0.2
# Columns of a TGI table that are counts of people, and those that may be undefined.
COUNTS = [
    "target",
    "target_with_value",
    "baseline",
    "baseline_with_value",
    "rest",
    "rest_with_value",
]
MEASURES = ["tgi", "tgi_of_all", "z", "p", "q"]


@dataclasses.dataclass(frozen=True)
class Profile:
    """Everything that is known of one person."""

    oneid: int
    identifiers: dict[str, list[str]]
    """By type, latest first."""
    tags: dict[str, str | None]
    """Values as text, by tag; `None`: the person has none."""
    segments: list[str]
    """Saved segments that the person is in."""
    log_index: int
    """The index that was read."""
    as_of_unix_us: int
    """What `now()` meant, UTC microseconds."""


def at(answer: Any) -> ReadAt:
    """The state of an answer or of a DataFrame of this package, to ask about it again."""
    if isinstance(answer, pd.DataFrame):
        state = answer.attrs
        return ReadAt(log_index=state["log_index"], as_of_unix_us=state["as_of_unix_us"])
    return ReadAt(log_index=answer.log_index, as_of_unix_us=answer.as_of_unix_us)


class Client(
    BulkLookupMethods, DefinitionMethods, ExportMethods, ListMethods, LoadMethods, SlotMethods
):
    """A line to a cluster. Opened when it is first used; threads may share it.

    Calls are repeated as far as that does no harm, for `timeout` seconds each; then they raise
    `TagmaError`. An expression is a text of the segment language
    (docs/reference/segments.md) or a tree.
    """

    def __init__(
        self,
        endpoints: str | None = None,
        *,
        timeout: float = 30.0,
        token: str | None = None,
        ca_cert: str | os.PathLike[str] | None = None,
    ) -> None:
        """`endpoints`: `host:port` or URL of a coordinator, several with commas (default:
        TAGMA_ENDPOINT, or 127.0.0.1:7700).

        `https://` endpoints use TLS. `token` is an API or OIDC token (default: TAGMA_TOKEN, or the
        contents of TAGMA_TOKEN_FILE). `ca_cert` is a PEM file with the CAs to trust (default:
        TAGMA_CA_CERT, or gRPC's public CAs); with it, `host:port` also uses TLS.
        """
        if endpoints is None:
            endpoints = os.environ.get("TAGMA_ENDPOINT") or "127.0.0.1:7700"
        self._line = Line(endpoints, timeout, Credentials.load(token, ca_cert))

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *raised: object) -> None:
        self.close()

    def close(self) -> None:
        """Ends the line, and all that goes on over it."""
        self._line.close()

    def call(
        self,
        stub: Callable[[grpc.Channel], Any],
        method: str,
        request: Any,
        *,
        repeat: bool | None = None,
        timeout: float | None = None,
    ) -> Any:
        """Any call that is answered by one message, through its stub.

        It is retried if its rule in docs/reference/api.md allows that; `repeat` overrides the rule.
        """
        return self._line.call(stub, method, request, repeat=repeat, timeout=timeout)

    def count(
        self, expr: str | Expression, *, waterfall: bool = False, at: ReadAt | None = None
    ) -> segment.CountResponse:
        """How many people: `count` of `population`.

        With `waterfall` also `steps`: the size after each condition of the top-level AND.
        """
        request = segment.CountRequest(at=at, waterfall=waterfall, **_said(expr))
        return self.call(SegmentServiceStub, "Count", request)

    def contains(
        self, expr: str | Expression, person: str, *, at: ReadAt | None = None
    ) -> segment.ContainsResponse:
        """Whether one person, `type:value` or `oneid:N`, is in: `contains`."""
        request = segment.ContainsRequest(at=at, person=person, **_said(expr))
        return self.call(SegmentServiceStub, "Contains", request)

    def lookup(
        self,
        person: str,
        *,
        tags: Iterable[str] = (),
        segments: Iterable[str] = (),
        typed: bool = False,
        at: ReadAt | None = None,
    ) -> Lookup:
        """Named tags and saved segments of one person, `type:value` or `oneid:N`.

        An unknown person is not an error: the result's `oneid` is `None`. Values are text. With
        `typed`, they are bool, int, Decimal, date, datetime or list according to the tag's kind.
        """
        return self.lookup_many([person], tags=tags, segments=segments, typed=typed, at=at)[0]

    def lookup_many(
        self,
        people: Iterable[str],
        *,
        tags: Iterable[str] = (),
        segments: Iterable[str] = (),
        typed: bool = False,
        at: ReadAt | None = None,
    ) -> list[Lookup]:
        """As `lookup`, for up to 1,000 people at one log index. The results are in their order.

        A stale tag causes a `UserWarning`.
        """
        request = LookupRequest(
            people=names("people", people),
            tags=names("tags", tags),
            typed=typed,
            segments=names("segments", segments),
            at=at,
        )
        if not request.people:
            return []
        response = self.call(ProfileServiceStub, "Lookup", request)
        warn(response.warnings)
        found = results(request, response)
        if not typed:
            return found
        values = typed_columns(self._line, list(request.tags), found, response.tag_kinds)
        return with_values(found, values)

    def members(
        self,
        expr: str | Expression,
        *,
        with_tags: Iterable[str] = (),
        identifiers: Iterable[str] = (),
        at: ReadAt | None = None,
        purpose: str = "",
        third_party: bool = False,
        internal: bool = False,
    ) -> pd.DataFrame:
        """Who: `oneid`, ascending, then a column for each tag and each type of identifiers.

        Comes as a stream; one that breaks off is gone on with, at the same index.
        It omits people as `export_members` does, and `attrs["omitted"]` has their number, if any.
        Unless `at` has a log index, it first waits for the refresh of its tags.
        """
        request = segment.MembersRequest(at=at, identifiers=identifiers, packed=True, **_said(expr))
        request.purpose, request.third_party = purpose, third_party
        request.internal = internal
        omitted = 0
        getattr(request, "with").extend(with_tags)
        await_refresh(self._line, request)
        attempts, tables = Attempts(self._line, self._line.timeout), []
        while True:
            try:
                for part in self._line.messages(SegmentServiceStub, "Members", request):
                    check_omitted(request, part)
                    omitted = part.omitted
                    attempts.progress()
                    request.at.log_index = part.log_index
                    request.at.as_of_unix_us = part.as_of_unix_us
                    if part.members_ipc:
                        tables.append(frames.read_members(part.members_ipc))
                        people = tables[-1].column("oneid")
                        if len(people):
                            request.after_oneid = people[-1].as_py()
                break
            except TagmaError as error:
                attempts.wait_after(error)
        report_omitted(request, omitted)
        table = _with_state(frames.frame(tables), request.at)
        if omitted:
            table.attrs["omitted"] = omitted
        return table

    def sql(
        self,
        query: str,
        *,
        params: Iterable[Any] = (),
        at: ReadAt | None = None,
        dialect: str | None = None,
    ) -> pd.DataFrame:
        """The rows of a SELECT over the tables and `people` (docs/reference/sql.md).

        `params` are the values of `$1`, `$2` and so on, or of each `?` in order.

        With `dialect`, "spark" or "mysql", the query has the meaning that it has in that system.
        Warnings about the query are issued as `UserWarning`.

        It waits while too many others are answered; once it is begun it is never repeated.
        """
        if dialect is not None:
            # An older server rejects this statement, but would ignore the request's field.
            query = f"SET dialect = {dialect};\n{query}"
        request, tables = sql.QueryRequest(sql=query, at=at, parameters=bind(params)), []
        repeat = is_retryable(SqlServiceStub, "Query", request)
        attempts = Attempts(self._line, SQL_PATIENCE, repeat)
        while True:
            try:
                for part in self._line.messages(SqlServiceStub, "Query", request, SQL_PATIENCE):
                    for warning in part.warnings:
                        warnings.warn(warning, stacklevel=2)
                    tables.append(frames.read(part.rows_ipc))
                    state = ReadAt(log_index=part.log_index, as_of_unix_us=part.as_of_unix_us)
                return _with_state(frames.frame(tables), state)
            except TagmaError as error:
                # Another coordinator may serve a query that has not begun.
                waited = time.monotonic() - attempts.start
                is_early = not tables and waited < self._line.timeout
                attempts.repeat = is_early and error.kind == "unavailable"
                attempts.wait_after(error)

    def tgi(
        self,
        target: str | Expression,
        *,
        tags: Iterable[str | insight.TagGroups] = (),
        against: str | Expression | None = None,
        against_rest: bool = False,
        at: ReadAt | None = None,
    ) -> pd.DataFrame:
        """What sets an audience apart: a row for each value of each tag, greatest index first.

        `tags`: those to look at, all without any. `against`: who is compared with; everybody,
        unless told otherwise, or with `against_rest` everybody who is not in the target. The
        columns are explained in docs/reference/insights.md.
        """
        groups = (of if not isinstance(of, str) else insight.TagGroups(tag=of) for of in tags)
        request = insight.TgiRequest(
            tags=groups, target=insight.Audience(**_said(target)), at=at
        )
        if against is not None:
            request.audience.CopyFrom(insight.Audience(**_said(against)))
        elif against_rest:
            request.rest = True
        answer = self.call(InsightServiceStub, "Tgi", request)
        table = pd.DataFrame([_tgi_row(value) for value in answer.values])
        return _with_state(table, answer)

    def profile(self, person: str, *, at: ReadAt | None = None) -> Profile:
        """Everything that is known of one person, `type:value` or `oneid:N`."""
        told = self._explain("TRUE", person, at)
        state, log_index = ReadAt(), told.log_index
        state.CopyFrom(at or ReadAt())
        state.log_index, state.as_of_unix_us = log_index, told.as_of_unix_us
        tags = self.call(TagServiceStub, "List", tag.ListRequest(log_index=log_index)).tags
        saved = catalog.ListSegmentsRequest(log_index=log_index)
        saved = self.call(CatalogServiceStub, "ListSegments", saved).segments
        values: dict[str, str | None] = {one.name: None for one in tags}
        segments = {f"segment('{one.name}')": one.name for one in saved}
        inside = []
        # A tag without a value is NULL; a segment is asked by its name.
        asked = [f'"{name}" IS NULL' for name in values] + list(segments)
        for start in range(0, len(asked), ASKED_AT_ONCE):
            some = " OR ".join(asked[start : start + ASKED_AT_ONCE])
            for leaf in self._explain(some, person, state).leaves:
                if leaf.values and not leaf.holds:
                    values[leaf.values[0].tag] = leaf.values[0].value
                elif leaf.holds and leaf.expr in segments:
                    inside.append(segments[leaf.expr])
        request = identity.ResolveRequest(person=person, log_index=log_index)
        found = self.call(IdentityServiceStub, "Resolve", request)
        identifiers: dict[str, list[str]] = {}
        for known in found.identifiers:
            identifiers.setdefault(known.type, []).append(known.value)
        return Profile(
            oneid=found.oneid,
            identifiers=identifiers,
            tags=values,
            segments=inside,
            log_index=log_index,
            as_of_unix_us=told.as_of_unix_us,
        )

    def push(
        self,
        table: str,
        rows: pd.DataFrame,
        *,
        name: str = "",
        delete: bool = False,
        replace: bool = False,
        allow_deletions: bool = False,
    ) -> Pushed:
        """Sends rows to a declared table, each exactly once, and returns when they are counted.

        Columns have the names of the table's, or of its identifiers. Rows that cannot be taken
        stop no others: `rejected` tells how many there were, `dead_letters` which, and why.

        `name` is what these rows are to be known by, as `visits-2026-07-01`: whoever pushes under
        the same name again, after any crash, goes on behind the last row that was taken, and rows
        that were added to the end are sent alone. If the DataFrame does not start with the rows
        that were committed, `ValueError` is raised. Without a name every call sends all rows.

        A row with true in the column `_deleted` deletes its key; with `delete`, every row does.
        With `replace`, the rows become the table's whole contents. If that would delete an unusual
        share, or rows were rejected, nothing is deleted and a `conflict` error is raised: call
        again with `allow_deletions` to complete it.
        """
        if replace and (delete or name):
            raise ValueError("`replace` cannot be combined with `delete` or `name`")
        if allow_deletions and not replace:
            raise ValueError("`allow_deletions` requires `replace`")
        if replace:
            pushed = replace_table(self._line, table, rows, allow_deletions)
        else:
            pushed = push(self._line, table, rows, name, delete)
        placed = await_children(self._line, table, pushed.log_index)
        if placed.settled_log_index:
            self._wait_served(placed.settled_log_index)
            waiting = sum(one.rows for one in placed.waiting)
            pushed = dataclasses.replace(
                pushed, log_index=placed.settled_log_index, waiting=waiting
            )
            warn(waiting_warnings(placed.waiting))
        if pushed.rejected:
            first = "".join(f" (first: {why})" for why in pushed.dead_letters["reason"].head(1))
            message = f"{pushed.rejected} rows for `{table}` were rejected{first}"
            warnings.warn(f"{message}: see `dead_letters` of the result", stacklevel=2)
        return pushed

    def deliver(
        self, audience: str, channel: str, *, request_id: str = "", **keys: Any
    ) -> deliveries.Delivery:
        """Starts a send or a sync, which then runs in the cluster.

        `keys` are the other keys of a delivery (docs/reference/deliveries.md),
        such as `content`, `purpose`, `topic`, `holdout`
        and `goal`. A call with the `request_id` of an earlier one returns the earlier delivery.
        Warnings of the launch check are issued as `UserWarning`.
        """
        request = deliveries.CreateDeliveryRequest(
            json=json.dumps({"audience": audience, "channel": channel, **keys}),
            request_id=request_id or uuid.uuid4().hex,
        )
        created = self.call(DeliveryServiceStub, "CreateDelivery", request)
        for warning in created.warnings:
            warnings.warn(warning, stacklevel=2)
        return created.delivery

    def delivery(self, delivery_id: str, *, wait: bool = False) -> deliveries.Delivery:
        """A delivery's `state`, and its people by outcome in `outcomes`.

        With `wait`, returns once a send is completed or a sync has run, or the delivery is paused,
        held or cancelled: check `state` and `problem`.
        """
        request = deliveries.GetDeliveryRequest(id=delivery_id)
        while True:
            found = self.call(DeliveryServiceStub, "GetDelivery", request).delivery
            is_active = found.state in ("preparing", "running")
            # A sync with an interval is never completed.
            has_run = found.sync.HasField("synced_unix_us") and "every" in json.loads(found.json)
            if not (wait and is_active) or has_run:
                warn(found.warnings)
                return found
            time.sleep(POLL_INTERVAL)

    def set_consent(
        self,
        channel: str,
        status: str,
        addresses: Iterable[str],
        override_refusals: bool = False,
        *,
        reason: str = "",
        topic: str = "",
    ) -> channels.SetConsentResponse:
        """Records `opted_in` or `opted_out` for addresses; counts `recorded` and `unusable`.

        It covers the channel's medium on every channel, or only `topic` on that medium.
        Several opt-ins are a list, which skips the addresses that have opted out, and counts them
        as `skipped`, unless `override_refusals`, which needs a `reason` and `manage_policy`.
        `unusable_positions` has the indices of the addresses that the channel cannot use.
        """
        pending = [addresses] if isinstance(addresses, str) else list(addresses)
        total = channels.SetConsentResponse()
        for start in range(0, len(pending), ADDRESSES_PER_CALL):
            part = pending[start : start + ADDRESSES_PER_CALL]
            request = channels.SetConsentRequest(
                channel=channel,
                status=status,
                addresses=part,
                source="import" if len(pending) > 1 else "api",
                override_refusals=override_refusals,
                reason=reason,
                topic=topic,
            )
            counts = self.call(ChannelServiceStub, "SetConsent", request)
            total.recorded += counts.recorded
            total.unusable += counts.unusable
            total.skipped += counts.skipped
            total.unusable_positions.extend(start + at for at in counts.unusable_positions)
        return total

    def consent(self, channel: str, address: str) -> str:
        """The consent of an address: `opted_in`, `opted_out` or `none`."""
        request = channels.GetConsentRequest(channel=channel, address=address)
        return self.call(ChannelServiceStub, "GetConsent", request).status

    def _explain(self, expr: str, person: str, at: ReadAt | None) -> segment.ExplainResponse:
        request = segment.ExplainRequest(expr=expr, person=person, at=at)
        return self.call(SegmentServiceStub, "Explain", request)


def _said(expr: str | Expression) -> Mapping[str, Any]:
    """An expression as requests take it."""
    return {"expr": expr} if isinstance(expr, str) else {"tree": expr}


def _with_state(table: pd.DataFrame, state: Any) -> pd.DataFrame:
    """The table, which remembers what it is a function of."""
    table.attrs = {"log_index": state.log_index, "as_of_unix_us": state.as_of_unix_us}
    return table


def _tgi_row(value: insight.ValueTgi) -> dict[str, Any]:
    """A value with all its figures; NaN where one is undefined."""
    group = value.group
    text = group.value
    if group.HasField("bin"):
        text = f"[{group.bin.low}, {group.bin.high}{']' if group.bin.closed else ')'}"
    row: dict[str, Any] = {"tag": value.tag, "value": text}
    row |= {name: getattr(value, name) for name in COUNTS}
    for name in MEASURES:
        row[name] = getattr(value, name) if value.HasField(name) else float("nan")
    ratio = value.ratio if value.HasField("ratio") else None
    for name, of in [("ratio", "value"), ("ratio_low", "low"), ("ratio_high", "high")]:
        row[name] = getattr(ratio, of) if ratio else float("nan")
    return row
