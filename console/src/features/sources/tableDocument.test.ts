// Converted definitions, and what depends on a table.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { DocumentSchema } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { converted, dependents } from "./tableDocument";

test("a conversion keeps only the keys that the new kind has", () => {
  const old = { kind: "keyed", key: ["id"], key_scope: "person", version: "v", time: "at" };
  const to = (perCustomer: boolean, ...key: string[]) =>
    converted(old, { perCustomer, key, keyPerCustomer: false });
  expect(to(true, "id")).toEqual({ kind: "attributes", time: "at" });
  expect(to(false)).toEqual({ kind: "events", time: "at" });
  expect(to(false, "id", "sku")).toEqual({ ...old, key: ["id", "sku"], key_scope: "table" });
});

test("tags that are computed from a deleted tag go too, and an audience prevents that", () => {
  const [a, b] = [
    { kind: "tag", name: "a" },
    { kind: "tag", name: "b" },
  ];
  const audience = { kind: "segment", name: "a" };
  const documents = [
    create(DocumentSchema, { ...a, readers: [b] }),
    create(DocumentSchema, { ...b, readers: [audience] }),
  ];
  expect(dependents(documents, [a])).toEqual({ tags: [a, b], others: [audience] });
});
