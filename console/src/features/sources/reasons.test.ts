// Grouping rejected rows.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { StoredDeadLetterSchema } from "@/api/gen/tagma/ingest/v1/dead_letter_service_pb";
import { countReasons, fieldsOf } from "./reasons";

const letter = (id: string | undefined, original = "") =>
  create(StoredDeadLetterSchema, {
    original,
    reasonDetail: id ? { id, arguments: { column: "n" } } : undefined,
  });

test("each row counts for one reason", () => {
  const ids = [
    "row_invalid_value",
    "row_no_identifier",
    "row_no_identifier",
    "row_no_key",
    "newer",
    undefined,
  ];
  expect(countReasons(ids.map((id) => letter(id)))).toEqual([
    ["no_identifier", 2],
    ["value", 1],
    ["no_key", 1],
  ]);
});

test("the column that a reason names comes first, and a raw row has no columns", () => {
  const original = '{"a":null,"b":true,"n":"x"}';
  expect(fieldsOf(letter("row_invalid_value", original))).toEqual([
    ["n", "x"],
    ["a", ""],
    ["b", "true"],
  ]);
  expect(fieldsOf(letter("row_invalid_value", '{"a":'))).toBeUndefined();
});
