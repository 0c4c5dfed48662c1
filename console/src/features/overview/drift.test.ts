// Which differences from the previous file the overview reports.
import { expect, test } from "vitest";
import { unusualDrift } from "./drift";

test("a smaller file is normal, but an empty or larger one and other differences are not", () => {
  const unusual = [
    { rule: "rows", before: "2000", now: "0" },
    { rule: "rows", before: "900", now: "2000" },
    { rule: "distinct", before: "40", now: "1" },
  ];
  expect(unusualDrift([{ rule: "rows", before: "2000", now: "300" }, ...unusual])).toEqual(unusual);
});
