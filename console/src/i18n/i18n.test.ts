// Texts, formats and error messages in both languages.
import { Code, ConnectError } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { ErrorDetailSchema } from "@/api/gen/tagma/common/v1/error_pb";
import { errorText } from "./errors";
import { formats } from "./format";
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
