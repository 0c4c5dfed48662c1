// The console's table of roles agrees with the manual, and adjustments stay minimal.
import { expect, test } from "vitest";
import manual from "../../../../docs/reference/security.md?raw";
import {
  allows,
  choiceOf,
  DEFAULTS,
  isAdjusted,
  ofChoice,
  ofRole,
  PERMISSIONS,
  ROLES,
  withPermission,
} from "./grant";

test("the roles have the permissions and clearances of the manual", () => {
  const table = manual.slice(manual.indexOf("| Permission |")).split("\n\n")[0] ?? "";
  const [header = [], , ...rows] = table
    .split("\n")
    .map((line) => line.split("|").map((cell) => cell.trim().replaceAll("`", "")));
  for (const role of ROLES) {
    const column = header.indexOf(role);
    const permissions = rows.filter((row) => row[column] === "✓").map((row) => row[1]);
    expect(DEFAULTS[role].permissions.toSorted(), role).toEqual(permissions.toSorted());
    expect(DEFAULTS[role].clearance, role).toBe(rows.at(-1)?.[column]);
  }
});

test("switching a permission and switching it back leaves the plain role", () => {
  for (const permission of PERMISSIONS) {
    const role = ofRole("marketer");
    const before = allows(role, permission);
    const changed = withPermission(role, permission, !before);
    expect(allows(changed, permission)).toBe(!before);
    expect(isAdjusted(changed)).toBe(true);
    expect(withPermission(changed, permission, before)).toEqual(role);
  }
});

test("managing all definitions includes building tags", () => {
  expect(allows(withPermission(ofRole("staff"), "define", true), "define_tags")).toBe(true);
});

test("loading data includes uploading into existing tables", () => {
  const lead = ofChoice("marketing_lead");
  expect(allows(lead, "upload")).toBe(true);
  expect(allows(withPermission(lead, "load", false), "upload")).toBe(false);
});

test("a marketing lead is the adjusted marketer of the manual", () => {
  const lead = ofChoice("marketing_lead");
  expect(manual).toContain(
    `--role ${lead.role} --permit ${lead.permit.join()} --clearance ${lead.clearance}\n`,
  );
  expect(choiceOf(lead)).toBe("marketing_lead");
  expect(choiceOf(withPermission(lead, "sql", true))).toBe("marketer");
});
