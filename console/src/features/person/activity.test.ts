// The months of the spend chart, and the outcome rows that a timeline shows.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TimelineEntrySchema } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { shownMonths } from "./months";
import { CONSENT_TABLE, OUTCOMES_TABLE, withoutBookkeeping } from "./outcomes";

test("the chart ends today, unless it would be empty", () => {
  const ends = (months: string[]) => [months[0], months.at(-1), months.length];
  expect(ends(shownMonths("2026-03-31", "2025-04"))).toEqual(["2025-04", "2026-03", 12]);
  expect(ends(shownMonths("2026-03-31", "2025-03"))).toEqual(["2024-04", "2025-03", 12]);
});

test("each message appears once, and a journey's internal steps do not", () => {
  const rows = [
    "task_completed",
    "advanced",
    "clicked a",
    "delivered a",
    "accepted b",
    "accepted a",
    "accepted a",
    "entered",
  ];
  const entries = rows.map((text) => {
    const [event, value] = text.split(" ");
    const values = value ? [{ column: "delivery", value }] : [];
    return create(TimelineEntrySchema, { table: OUTCOMES_TABLE, event, row: { values } });
  });
  const shown = withoutBookkeeping(entries).map((entry) => rows[entries.indexOf(entry)]);
  expect(shown).toEqual([
    "task_completed",
    "clicked a",
    "delivered a",
    "accepted b",
    "accepted a",
    "entered",
  ]);
});

test("the activity omits the raw rows of consent", () => {
  const entries = [CONSENT_TABLE, "orders"].map((table) => create(TimelineEntrySchema, { table }));
  expect(withoutBookkeeping(entries).map(({ table }) => table)).toEqual(["orders"]);
});
