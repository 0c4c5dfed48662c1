import * as fc from "fast-check";
import { expect, test } from "vitest";
import { hasValue } from "@/api/people";
import { fromExpression } from "@/conditions/model/fromTree";
import { emptyRows } from "@/conditions/model/rows";
import { emptyForm, newBin, newLayer, newTest, type TagForm, withMethod, withRows } from "./form";
import { methodGaps, nameGap, testGap } from "./gaps";
import { isName, nameFromTitle } from "./names";

const ids = (form: TagForm) =>
  methodGaps(form).map(({ id, position }) => (position ? `${id} ${position}` : id));
const onVisits = withRows(emptyForm(), emptyRows("visits"));

test("each method says what it lacks", () => {
  expect(ids(emptyForm())).toEqual(["noLayer"]);
  expect(ids(withMethod(emptyForm(), "preference"))).toEqual(["event", "column"]);
  expect(ids(withMethod(onVisits, "aggregate"))).toEqual([]);
  expect(ids(withMethod(onVisits, "rfm"))).toEqual(["amount"]);
  expect(ids(withMethod(onVisits, "source"))).toEqual(["source"]);
  expect(ids(withMethod(onVisits, "sql"))).toEqual(["sql"]);
});

test("a half-filled layer blocks publishing, and a blank one does not", () => {
  const condition = fromExpression(hasValue("city"));
  const layers = [
    newLayer(),
    newLayer("a"),
    { ...newLayer(), condition },
    { ...newLayer("b"), condition },
  ];
  expect(ids({ ...emptyForm(), rules: { layers, otherwise: "" } })).toEqual([
    "layerCondition 2",
    "layerValue 3",
  ]);
});

test("bin boundaries must be numbers that ascend", () => {
  const bins = [newBin("a", "1,000"), newBin("b", "1000.0"), newBin("c", "x"), newBin()];
  const form = withMethod({ ...onVisits, aggregate: { ...onVisits.aggregate, bins } }, "aggregate");
  expect(ids(form)).toEqual(["binOrder 2", "binBoundary 3", "binValue 4"]);
});

test("another table clears the chosen columns, and another event keeps them", () => {
  const form = { ...onVisits, preference: { ...onVisits.preference, column: "project" } };
  expect(withRows(form, emptyRows("visits", "refund")).preference.column).toBe("project");
  expect(withRows(form, emptyRows("orders")).preference.column).toBe("");
});

test("tests need valid bounds", () => {
  expect(testGap(newTest("coverage"))).toBe("testBounds");
  expect(testGap({ ...newTest("coverage"), min: "100.5" })).toBe("testPercent");
  expect(testGap({ ...newTest("rows"), min: "1.5" })).toBe("testWhole");
  expect(testGap({ ...newTest("range"), min: "10", max: "9" })).toBe("testOrder");
  expect(testGap({ ...newTest("drift"), max: "" })).toBe("testDrift");
  expect(testGap(newTest("drift"))).toBeUndefined();
});

test("a new tag needs a free name", () => {
  const form = emptyForm();
  const titled = (zh: string) => ({ ...form, settings: { ...form.settings, display: { zh } } });
  expect(nameGap(form, "zh", new Set())).toBe("title");
  expect(nameGap(titled("!!"), "zh", new Set())).toBe("name");
  expect(nameGap(titled("City"), "en", new Set(["city"]))).toBe("nameInUse");
});

test("any title gives a valid name or none", () => {
  expect(nameFromTitle("90 天消费（元）")).toBe("_90_天消费_元");
  expect(nameFromTitle("<script>alert('x')</script>")).toBe("script_alert_x_script");
  fc.assert(
    fc.property(fc.string({ unit: "binary", maxLength: 200, size: "max" }), (title) => {
      const name = nameFromTitle(title);
      return name === "" || isName(name);
    }),
  );
});
