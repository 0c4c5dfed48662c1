import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { MappedTableSchema } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { unreadStatuses } from "./statuses";

const columns = [
  { name: "订单状态", type: "text" },
  { name: "state", type: "text", display: { en: "Payment status" } },
  { name: "action", type: "text" },
  { name: "status_changed_at", type: "timestamp" },
];

function unread(kind: string, event: string, mapped: MessageInitShape<typeof MappedTableSchema>) {
  const table = create(TableSchema, { kind, event, columns });
  return unreadStatuses(table, create(MappedTableSchema, mapped)).map(({ name }) => name);
}

test("a status or event column is reported unless the template reads it", () => {
  expect(unread("keyed", "", {})).toEqual(["订单状态", "state"]);
  expect(unread("keyed", "", { columns: [{ target: "订单状态" }] })).toEqual(["state"]);
  expect(unread("events", "action", {})).toEqual(["订单状态", "state", "action"]);
  expect(unread("events", "action", { events: [{ target: "pay" }] })).not.toContain("action");
  expect(unread("attributes", "", {})).toEqual([]);
});
