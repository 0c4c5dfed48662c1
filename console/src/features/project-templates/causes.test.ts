// How the documents of a template are grouped.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { MappedDocumentSchema } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { causesOf, isInstallable } from "./causes";

function document(name: string, state: string, keys: string[] = [], revision = 0n) {
  const missing = keys.map((key) => ({ kind: "concept", key }));
  return create(MappedDocumentSchema, { name, state, missing, revision });
}

test("an installed document that lacks a part is not reported as left out", () => {
  const causes = causesOf([
    document("dashboard", "exists", ["balance", "booking"]),
    document("missed", "left_out", ["booking"]),
  ]);
  const names = (documents: { name: string }[]) => documents.map(({ name }) => name);
  expect(causes.map((one) => [one.input.key, names(one.leftOut), names(one.reduced)])).toEqual([
    ["booking", ["missed"], ["dashboard"]],
    ["balance", [], ["dashboard"]],
  ]);
});

test("a document from a repository is not upgraded", () => {
  expect(isInstallable(document("layer", "outdated", [], 7n))).toBe(true);
  expect(isInstallable(document("layer", "outdated"))).toBe(false);
});
