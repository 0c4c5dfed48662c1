import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { createBatcher } from "./batcher";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const open = new AbortController().signal;

test("rows that scrolled past are never loaded, and the others are loaded in batches", async () => {
  const load = vi.fn(async (keys: number[]) => keys.map((key) => key * 10));
  const request = createBatcher({ quietMs: 100, size: 2, load });
  for (let row = 100; row < 200; row += 1) {
    const passed = new AbortController();
    request(row, passed.signal).catch(() => undefined);
    await vi.advanceTimersByTimeAsync(16);
    passed.abort();
  }
  const values = Promise.all([1, 2, 3].map((row) => request(row, open)));
  await vi.advanceTimersByTimeAsync(100);
  expect(await values).toEqual([10, 20, 30]);
  expect(load.mock.calls).toEqual([[[1, 2]], [[3]]]);
});

test("a failed batch fails only its own requests", async () => {
  const load = async (keys: number[]) =>
    keys.includes(1) ? Promise.reject(new Error("no")) : keys;
  const request = createBatcher({ quietMs: 100, size: 1, load });
  const results = Promise.allSettled([request(1, open), request(2, open)]);
  await vi.advanceTimersByTimeAsync(100);
  expect((await results).map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
});
