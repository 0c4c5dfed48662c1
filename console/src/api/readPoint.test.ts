import { afterEach, beforeEach, expect, test, vi } from "vitest";

beforeEach(() => {
  vi.resetModules();
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
  vi.doUnmock("./transport");
  vi.resetModules();
});

/** A page that has just written entry 10, which made a tag due. */
async function afterWrite(browse = true) {
  const tag = {
    name: "rfm",
    stale: { refreshing: true },
    newest: { logIndex: 5n, sourceLogIndex: 4n },
  };
  const list = vi.fn(() => ({ tags: [tag] }));
  const count = () => ({ logIndex: tag.newest.logIndex > 10n ? tag.newest.logIndex : 10n });
  vi.doMock("./transport", () => ({
    call: async ({ name }: { name: string }) => (name === "List" ? list() : count()),
  }));
  const { readAt, refresh, refreshIfOld, setPermitted } = await import("./readPoint");
  async function indexLater() {
    await vi.advanceTimersByTimeAsync(3000);
    return (await readAt()).logIndex;
  }
  setPermitted({ count: true, browse });
  refresh(10n);
  expect(await indexLater()).toBe(10n);
  return { tag, list, indexLater, refreshIfOld };
}

test("the snapshot follows a tag until a run has read the write, even if it stays due", async () => {
  const { tag, indexLater } = await afterWrite();
  tag.newest = { logIndex: 11n, sourceLogIndex: 9n };
  expect(await indexLater()).toBe(11n);
  tag.newest = { logIndex: 13n, sourceLogIndex: 12n };
  expect(await indexLater()).toBe(13n);
  tag.newest = { logIndex: 15n, sourceLogIndex: 14n };
  expect(await indexLater()).toBe(13n);
});

test("polling ends when the run fails", async () => {
  const { tag, indexLater } = await afterWrite();
  tag.stale.refreshing = false;
  expect(await indexLater()).toBe(10n);
  expect(vi.getTimerCount()).toBe(0);
});

test("after a failed poll, the next screen takes a new snapshot", async () => {
  const { list, indexLater, refreshIfOld } = await afterWrite();
  expect(refreshIfOld()).toBe(false);
  list.mockRejectedValue(new Error("unavailable"));
  await indexLater();
  expect(refreshIfOld()).toBe(true);
});

test("tags are not listed without the permission", async () => {
  expect((await afterWrite(false)).list).not.toHaveBeenCalled();
});
