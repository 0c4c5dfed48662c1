// The status of a delivery never hides a failure, and templates are read without loss.
import { create } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { DeliverySchema, UpliftSchema } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { isDelivery, placeholder, templateParts } from "./spec";
import { actionsOf, OUTCOME_COLORS, peopleOf, statusOf, verdictOf } from "./status";

function send(state: string, counts: Record<string, number>) {
  const outcomes = Object.entries(counts).map(([outcome, people]) => ({
    outcome,
    people: BigInt(people),
    expr: outcome,
  }));
  return create(DeliverySchema, { mode: "send", state, outcomes });
}

test("a send is green only if it is complete, and every message that left was accepted", () => {
  const states = fc.constantFrom("preparing", "running", "paused", "completed", "cancelled");
  const counts = fc.dictionary(fc.constantFrom(...Object.keys(OUTCOME_COLORS)), fc.nat(2));
  fc.assert(
    fc.property(states, counts, (state, count) => {
      const clean = !count.failed && !count.unknown && !count.awaiting_staff;
      const expected = state === "completed" && clean && Boolean(count.accepted || count.delivered);
      expect(statusOf(send(state, count)).color === "green").toBe(expected);
    }),
    { numRuns: 2000 },
  );
});

test("only failed messages can be retried", () => {
  expect(actionsOf(send("completed", { delivered: 5, unknown: 1 }))).toEqual([]);
  expect(actionsOf(send("completed", { delivered: 5, failed: 1 }))).toEqual(["retry_failed"]);
  expect(actionsOf(send("cancelled", { failed: 1 }))).toEqual([]);
});

test("a completed send can be cancelled or paused while messages await staff", () => {
  const waiting = send("completed", { delivered: 5, awaiting_staff: 1 });
  expect(actionsOf(waiting)).toEqual(["cancel", "pause"]);
});

test("a sum of outcomes opens its people only if every part can", () => {
  const { outcomes } = send("completed", { accepted: 1, delivered: 2, failed: 3 });
  expect(peopleOf(outcomes, "accepted", "delivered")).toBe("(accepted) OR (delivered)");
  expect(
    peopleOf(outcomes.map((each, index) => (index ? each : { ...each, expr: "" }))),
  ).toBeUndefined();
});

test("an interval that includes zero claims no effect", () => {
  const verdict = (low: number, high: number) => verdictOf(create(UpliftSchema, { low, high }));
  expect([verdict(0.01, 0.1), verdict(0, 0.1), verdict(-0.1, -0.01)]).toEqual([
    "higher",
    "inconclusive",
    "lower",
  ]);
});

test("placeholders are found, and other template syntax stays text", () => {
  expect(templateParts(`Hi ${placeholder("姓名", "您")}{{ a + 1 }}`)).toEqual([
    { text: "Hi " },
    { tag: "姓名", fallback: "您" },
    { text: "{{ a + 1 }}" },
  ]);
});

test("a damaged draft from a URL is rejected", () => {
  expect(isDelivery({ channel: "sms", variants: [{ name: "A" }] })).toBe(true);
  for (const draft of [
    null,
    {},
    { channel: "sms", variants: [null] },
    { channel: "sms", goal: {} },
  ]) {
    expect(isDelivery(draft)).toBe(false);
  }
});
