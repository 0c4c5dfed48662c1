import { expect, test } from "vitest";
import { initials, matches } from "./pinyin";

test("gives the initial of every Chinese character and keeps the rest", () => {
  expect(initials("生命周期")).toBe("smzq");
  expect(initials("RFM 分层")).toBe("rfm fc");
  expect(initials("啊八擦搭额发嘎哈机卡拉妈拿哦趴七然撒他挖西压杂")).toBe(
    "abcdefghjklmnopqrstwxyz",
  );
});

test("matches initials, mixed input and every reading of a polyphone", () => {
  expect(matches("mzq", "生命周期")).toBe(true);
  expect(matches("生mzq", "生命周期")).toBe(true);
  expect(matches("rfmfc", "RFM 分层")).toBe(true);
  expect(matches("cq", "重庆")).toBe(true);
  expect(matches("zy", "重要")).toBe(true);
  expect(matches("smq", "生命周期")).toBe(false);
});

test("requires every word, in any of the texts", () => {
  expect(matches("LIFE smzq", "lifecycle", "生命周期")).toBe(true);
  expect(matches("life city", "lifecycle", "生命周期")).toBe(false);
  expect(matches("  ", "anything")).toBe(true);
});
