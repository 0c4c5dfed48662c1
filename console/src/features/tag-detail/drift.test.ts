import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { VersionSchema } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { driftBetween } from "./drift";

function version(counts: Record<string, number>) {
  const top = Object.entries(counts).map(([value, count]) => ({ value, count: BigInt(count) }));
  return create(VersionSchema, { top, rows: top.reduce((sum, { count }) => sum + count, 0n) });
}

test("reports the largest change of a share, and the stability index", () => {
  const drift = driftBetween(
    version({ a: 50, b: 30, c: 20 }),
    version({ a: 140, b: 40, c: 20 }),
    "category",
  );
  // 0.2 ln(0.7 / 0.5) + 0.1 ln(0.3 / 0.2) + 0.1 ln(0.2 / 0.1)
  expect(drift).toEqual({
    kind: "shares",
    value: "a",
    before: 0.5,
    after: 0.7,
    psi: expect.closeTo(0.17716, 4),
  });
});

test("a value that disappears has a share of zero and a finite index", () => {
  const drift = driftBetween(version({ a: 4, b: 3, c: 3 }), version({ b: 5, c: 5 }), "category");
  expect(drift).toMatchObject({ value: "a", after: 0, psi: expect.closeTo(3.5211, 3) });
});

test("a value that is missing from a cut list is unknown, not zero", () => {
  const many = Object.fromEntries(Array.from({ length: 99 }, (_, index) => [`v${index}`, 10]));
  const drift = driftBetween(
    version({ ...many, gone: 10 }),
    version({ ...many, v0: 12, new: 8 }),
    "category",
  );
  expect(drift).toMatchObject({ value: "v0", psi: undefined });
});

test("numbers compare medians, and versions without statistics compare nothing", () => {
  const deciles = (first: number) =>
    create(VersionSchema, {
      deciles: Array.from({ length: 9 }, (_, index) => String(first + index)),
    });
  expect(driftBetween(deciles(1), deciles(3), "int")).toEqual({
    kind: "median",
    before: "5",
    after: "7",
  });
  expect(driftBetween(version({ a: 1 }), version({ a: 2 }), "bool")).toEqual({ kind: "same" });
  expect(driftBetween(version({}), version({ a: 2 }), "category")).toBeUndefined();
});
