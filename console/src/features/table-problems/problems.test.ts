// Which load the warning about a table's problem offers to undo.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { DiagnosticSchema } from "@/api/gen/tagma/common/v1/error_pb";
import { LoadSchema } from "@/api/gen/tagma/ingest/v1/ingest_service_pb";
import { causeRequest, undoableCause } from "./problems";

const problem = (given: Record<string, string>) =>
  create(DiagnosticSchema, { id: "table_problem", arguments: { table: "sales", ...given } });
const older = create(LoadSchema, { producer: 6n });
const cause = create(LoadSchema, { producer: 7n });

test("only the load that caused a problem is offered for undo, while it is in effect", () => {
  const detail = problem({ load: "7" });
  expect(causeRequest(detail)).toEqual({ table: "sales", before: 8n, pageSize: 1 });
  expect(undoableCause(detail, [cause])).toBe(cause);
  expect(undoableCause(detail, [older])).toBeUndefined();
  expect(undoableCause(detail, [{ ...cause, undoneLogIndex: 90n }])).toBeUndefined();
});

test("a problem of a stream offers no undo", () => {
  expect(causeRequest(problem({}))).toBeUndefined();
  expect(undoableCause(problem({}), [cause])).toBeUndefined();
});
