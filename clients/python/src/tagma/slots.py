"""Choosing offers, and recording their impressions and clicks (docs/reference/slots.md)."""

from __future__ import annotations

from collections.abc import Iterable

from tagma.base import ClientBase
from tagma.lookup import names
from tagma.slot.v1 import slot_service_pb2 as slot
from tagma.slot.v1.slot_service_pb2_grpc import SlotServiceStub

EVENTS_PER_CALL = 1_000


class SlotMethods(ClientBase):
    """The methods of `Client` for slots."""

    def decide(self, person: str, slots: Iterable[str]) -> dict[str, slot.Decision]:
        """Each slot's `offer`, `content` and `token` for a person, `type:value` or `oneid:N`.

        An unknown person gets the defaults, whose `offer` is empty. Nothing is written.
        """
        request = slot.DecideRequest(person=person, slots=names("slots", slots))
        response = self._call(SlotServiceStub, "Decide", request, slot.DecideResponse)
        return dict(zip(request.slots, response.decisions, strict=True))

    def record_impressions(self, tokens: Iterable[str]) -> list[str]:
        """Records that the decisions with these tokens were shown, including the defaults.

        Returns for each token `recorded`, `repeated`, `ignored`, `expired` or `invalid`.
        """
        return self._record_slot_events("impression", tokens)

    def record_clicks(self, tokens: Iterable[str]) -> list[str]:
        """As `record_impressions`, for clicks. A click also records its impression."""
        return self._record_slot_events("click", tokens)

    def _record_slot_events(self, kind: str, tokens: Iterable[str]) -> list[str]:
        events = [slot.SlotEvent(token=token, kind=kind) for token in names("tokens", tokens)]
        results: list[str] = []
        for start in range(0, len(events), EVENTS_PER_CALL):
            request = slot.RecordSlotEventsRequest(events=events[start : start + EVENTS_PER_CALL])
            results += self._call(
                SlotServiceStub, "RecordSlotEvents", request, slot.RecordSlotEventsResponse
            ).results
        return results
