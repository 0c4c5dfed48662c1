// Texts, formats and error messages in both languages.
import { create } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { DiagnosticSchema, ErrorDetailSchema } from "@/api/gen/tagma/common/v1/error_pb";
import { translate } from "./diagnostics";
import { errorText, loadMessages } from "./errors";
import { formats } from "./format";

import { defineTexts } from "./texts";
import { inOneLanguage } from "./title";

await loadMessages();

const [zh, en] = [formats("zh", "Asia/Shanghai"), formats("en", "UTC")];

test("a value is inserted as it is, and a count selects the plural", () => {
  const useT = defineTexts(
    "test",
    { found_one: "{{count}} of {{name}}", found_other: "{{count}} × {{name}}" },
    { found_other: "{{name}}：{{count}} 个" },
  );
  const name = "{{count}} $t(found) <b>";
  expect(useT.in("en")("found", { count: 1n, name })).toBe(`1 of ${name}`);
  expect(useT.in("en")("found", { count: 1234, name })).toBe(`1,234 × ${name}`);
  expect(useT.in("zh")("found", { count: 1, name })).toBe(`${name}：1 个`);
});

test("days ago are calendar days in the time zone", () => {
  const at = (time: string) => Date.parse(`2026-03-${time}+08:00`) * 1000;
  const now = at("10T01:00");
  expect(zh.daysAgo(at("10T00:00"), now)).toBe("今天");
  expect(zh.daysAgo(at("09T23:00"), now)).toBe("昨天");
  expect(zh.daysAgo(at("06T23:00"), now)).toBe("4 天前");
  expect(en.daysAgo(at("06T23:00"), now)).toBe("3 days ago");
});

test("placeholders have double braces", () => {
  const files = import.meta.glob(["../**/en.ts", "../**/zh.ts"], { eager: true });
  const single = JSON.stringify(Object.values(files)).match(/(?<!\{)\{\w+\}/g);
  // Users type these two into the sentences of a recommendation.
  expect(new Set(single)).toEqual(new Set(["{item}", "{because}"]));
});

test("numbers keep all their digits", () => {
  expect(en.number(9_007_199_254_740_993n)).toBe("9,007,199,254,740,993");
  expect(en.number("-12345678901234567890.10")).toBe("-12,345,678,901,234,567,890.10");
  expect(en.number("-0.50")).toBe("-0.50");
  expect([zh.compact(123_456n), en.compact(123_456n), en.number(undefined)]).toEqual([
    "12.3万",
    "123.5K",
    "—",
  ]);
});

test("a share is never rounded to nobody or everybody", () => {
  const shares = [0, 1, 5000, 9999, 10_000].map((part) => en.share(part, 10_000));
  expect(shares).toEqual(["0.0%", "<0.1%", "50.0%", ">99.9%", "100.0%"]);
  expect(en.share(0, 0)).toBe("—");
});

test("times are in the cluster's zone", () => {
  expect(zh.value("timestamp", "2026-12-31T16:30:00Z")).toBe("2027-01-01 00:30");
  expect(en.value("timestamp", "2026-12-31T16:30:00Z")).toBe("2026-12-31 16:30");
});

test("an error is translated by its ID, or else keeps the server's words", () => {
  const failure = (id: string) =>
    new ConnectError("tag `gendr` does not exist", Code.InvalidArgument, undefined, [
      {
        desc: ErrorDetailSchema,
        value: { kind: "invalid", diagnostic: { id, arguments: { kind: "tag", name: "gendr" } } },
      },
    ]);
  expect(errorText("zh", failure("unknown_name"))).toBe("标签“gendr”不存在");
  expect(errorText("en", failure("unknown_name"))).toBe("tag `gendr` does not exist");
  expect(errorText("zh", failure("from_a_newer_server"))).toBe(
    "输入有误：tag `gendr` does not exist",
  );
  expect(errorText("zh", ConnectError.from(new TypeError("Failed to fetch")))).toContain(
    "无法连接",
  );
});

test.each<[string, Record<string, string>, string]>([
  ["unknown_name", { kind: "tag", name: "x", rule: "2" }, "第 2 层：标签“x”不存在"],
  [
    "out_of_range",
    { key: "days", min: "1", max: "36600" },
    "“统计天数”须为 1 到 36,600 之间的整数",
  ],
  [
    "invalid_value",
    { key: "value", value: "a", type: "decimal(18,2)" },
    "标签值“a”无效，应为小数(18,2)类型",
  ],
  ["syntax_error", { line: "1", column: "3", near: "", problem: "p" }, "表达式不完整（p）"],
  [
    "in_use",
    { kind: "tag", name: "a", readers: "segment b, a row scope" },
    "标签“a”正被人群“b”、其他对象引用，无法删除",
  ],
])("the arguments of %s are translated too", (id, given, expected) => {
  expect(errorText("zh", "English", create(DiagnosticSchema, { id, arguments: given }))).toBe(
    expected,
  );
});

test("nested messages are translated, and one without an ID keeps its English", () => {
  const problems = {
    id: "list",
    arguments: { 0: "English", 1: "from an older version" },
    nested: {
      0: {
        id: "bad_value",
        arguments: { value: "{problem} [$&]", problem: "a masked value" },
        nested: { problem: { id: "masked_identifier" } },
      },
    },
  };
  const reason = create(DiagnosticSchema, { id: "row_unusable_identifier", nested: { problems } });
  expect(translate("zh", reason)).toBe(
    "客户标识无效：“{problem} [$&]”是脱敏后的值；from an older version",
  );
  expect(translate("en", reason)).toBeUndefined();
  expect(translate("zh", create(DiagnosticSchema, { id: "constructor" }))).toBeUndefined();
});

test.each([
  "event_waiting_lines",
  "event_refund_without_order",
  "event_refund_of_uncounted_order",
  "event_mixed_refund_signs",
])("%s shows the amount of its rows, if they have one", (id) => {
  const text = (more: Record<string, string>) => {
    const given = { event: "purchase", source: "orders", rows: "2", ...more };
    return translate("zh", create(DiagnosticSchema, { id, arguments: given }));
  };
  expect(text({ amount: "400.50" })).toContain("（金额 400.50）");
  expect(text({})).toContain("2 行");
  expect(text({})).not.toContain("金额");
});

test("an English note has no command-line flag", () => {
  const note = create(DiagnosticSchema, { id: "read_as_encoding", arguments: { name: "gb18030" } });
  expect(translate("en", note)).toBe("read as gb18030");
});

test("a problem in a response that has no ID is introduced by its kind", () => {
  const detail = create(ErrorDetailSchema, { kind: "expired" });
  expect(errorText("zh", "English", detail)).toBe("该数据快照已过期，请刷新：English");
});

test.each([
  ["会员 | Member", "会员", "Member"],
  ["订单金额之和。The sum of order amounts.", "订单金额之和。", "The sum of order amounts."],
  ["促销 Nike", "促销 Nike", "促销 Nike"],
  ["双十一 | VIP 专场", "双十一 | VIP 专场", "双十一 | VIP 专场"],
])("%s is shown in one language only if it has two", (text, chinese, english) => {
  expect([inOneLanguage(text, "zh"), inOneLanguage(text, "en")]).toEqual([chinese, english]);
});
