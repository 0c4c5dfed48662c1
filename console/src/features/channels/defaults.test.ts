// The defaults of a new channel, and what to ask the operator for.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { IdentifierTypeSchema, TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DiagnosticSchema } from "@/api/gen/tagma/common/v1/error_pb";
import { ChannelKindSchema } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { zoneLabel } from "@/ui/zoneLabel";
import { defaultAddress, freeNumber, isWebhookSecret, newWebhookSecret } from "./defaults";
import { operatorRequest } from "./operatorRequest";

test("the address is the uploaded phone number or e-mail address", () => {
  const types = [create(IdentifierTypeSchema, { name: "tel", normalize: "phone" })];
  const identifiers = [{ type: "tel", column: "电话" }];
  const tables = [
    create(TableSchema, { name: "订单", kind: "keyed", identifiers }),
    create(TableSchema, {
      name: "会员",
      kind: "attributes",
      identifiers: [{ type: "card", column: "卡号" }, ...identifiers],
      columns: [{ name: "邮箱", type: "text" }],
    }),
  ];
  const address = (addressType: string, mode = "send", simulated = false) =>
    defaultAddress(create(ChannelKindSchema, { addressType, mode, simulated }), tables, types);
  expect([address("any"), address("phone", "sync"), address("email")]).toEqual([
    "会员.电话",
    "会员.电话",
    "会员.邮箱",
  ]);
  for (const none of [address("any", "sync"), address("any", "send", true), address("staff")])
    expect(none).toBeUndefined();
});

test("names are free, and webhook secrets have the standard form", () => {
  expect([freeNumber("a", ["b"]), freeNumber("a", ["a", "a_2"])]).toEqual([undefined, 3]);
  const secrets = [newWebhookSecret(), "my-test-value-123", `whsec_${btoa("short")}`, "whsec_a"];
  expect(secrets.map(isWebhookSecret)).toEqual([true, false, false, false]);
});

test("a nested allow-list message gives the flag and its value", () => {
  const problem = { id: "host_not_allowed", arguments: { host: "crm.example", port: "443" } };
  const outer = create(DiagnosticSchema, { id: "outer", nested: { problem } });
  expect(operatorRequest(outer)).toEqual({ flag: "--channel-hosts", value: "crm.example:443" });
  expect(operatorRequest(create(DiagnosticSchema, { id: "outer" }))).toBeUndefined();
});

test("quiet hours name their zone in the user's language", () => {
  expect(zoneLabel("zh", "Asia/Shanghai")).toBe("中国标准时间 UTC+8");
  expect(zoneLabel("en", "Asia/Kolkata")).toBe("India Standard Time, UTC+5:30");
  expect(zoneLabel("zh", "UTC")).toBe("UTC");
});
