// Texts, formats and error messages in both languages.
import { create } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { DiagnosticSchema, ErrorDetailSchema } from "@/api/gen/tagma/common/v1/error_pb";
import { errorText } from "./errors";
import { formats } from "./format";
import { sentenceIn } from "./sentences";
import { defineTexts } from "./texts";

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
  [
    "unreadable_row",
    { row: "2", reason: "the row has 3 fields, expected 2" },
    "第 2 行无法读取：该行有 3 个字段，应为 2 个",
  ],
])("the arguments of %s are translated too", (id, given, expected) => {
  expect(errorText("zh", "English", create(DiagnosticSchema, { id, arguments: given }))).toBe(
    expected,
  );
});

test.each([
  ["column `n`: `$1 %2` is not a 64-bit integer", "字段“n”的值“$1 %2”不是整数"],
  [
    "no usable identifier: `a` is a masked value; `b` is all zeros",
    "客户标识无效：“a”是脱敏后的值；“b”是占位值",
  ],
  ["the row is not valid UTF-8: byte 3 is 0xff", "该行不是有效的 UTF-8 编码"],
  ["read as gb18030 (--encoding)", "按 gb18030 编码读取"],
  [
    "column `n` is inferred as text: besides int values, it contains `x` in row 7 (and 1 more like it)",
    "“n”被识别为文本，因为其中有“x”这样的值；改选类型后，这类行将记为异常数据",
  ],
  [
    "2 of 9 people have a value that is not accepted, such as a, b",
    "9 人中有 2 人的取值不在允许范围内，如 a, b",
  ],
  ["2 of 9 people have a value: 22.2%", "9 人中有 2 人有值，覆盖率为 22.2%"],
  ["2 people have a value", "2 人有值"],
  ["something new", "something new"],
])("a stored sentence is translated by its wording: %s", (english, chinese) => {
  expect(sentenceIn("zh", english)).toBe(chinese);
});

test("an English sentence loses its command-line flag", () => {
  expect(sentenceIn("en", "read as gb18030 (--encoding)")).toBe("read as gb18030");
});
