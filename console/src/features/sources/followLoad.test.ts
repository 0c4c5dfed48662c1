import { create } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { UploadSchema, UploadState } from "@/api/gen/tagma/ingest/v1/upload_service_pb";

const LOADING = create(UploadSchema, { id: "a", state: UploadState.LOADING });
const FAILED = create(UploadSchema, { id: "a", state: UploadState.FAILED });
const LOADED = create(UploadSchema, {
  id: "a",
  state: UploadState.LOADED,
  report: { logIndex: 10n },
});

beforeEach(() => {
  vi.resetModules();
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
  vi.doUnmock("@/api/transport");
  vi.resetModules();
});

/** The page has started a load and reads index 5. The server has since reached index 10. */
async function whileLoading() {
  const server = { logIndex: 5n };
  const tag = { stale: { refreshing: true }, newest: { logIndex: 5n, sourceLogIndex: 4n } };
  const get = vi.fn(() => ({ upload: LOADING }));
  const methods = { GetUpload: get, List: () => ({ tags: [tag] }), Count: () => server };
  vi.doMock("@/api/transport", () => ({
    call: async ({ name }: { name: keyof typeof methods }) => methods[name](),
  }));
  const { readAt } = await import("@/api/readPoint");
  const { followLoad } = await import("./followLoad");
  async function indexLater() {
    await vi.advanceTimersByTimeAsync(3000);
    return (await readAt()).logIndex;
  }
  await readAt();
  followLoad(LOADING);
  server.logIndex = 10n;
  expect(await indexLater()).toBe(5n);
  return { server, tag, get, followLoad, indexLater };
}

test("without the upload page, the snapshot includes the load and then its tag run", async () => {
  const { server, tag, get, indexLater } = await whileLoading();
  get.mockRejectedValueOnce(new ConnectError("no leader", Code.Unavailable));
  get.mockReturnValue({ upload: LOADED });
  expect(await indexLater()).toBe(10n);
  server.logIndex = 11n;
  tag.newest = { logIndex: 11n, sourceLogIndex: 10n };
  expect(await indexLater()).toBe(11n);
  expect(vi.getTimerCount()).toBe(0);
});

test("a load has one poller, which stops when the page receives the report", async () => {
  const { get, followLoad, indexLater } = await whileLoading();
  followLoad(LOADING);
  expect(vi.getTimerCount()).toBe(1);
  get.mockClear();
  followLoad(LOADED);
  expect(await indexLater()).toBe(10n);
  expect(get).not.toHaveBeenCalled();
});

test("a failed load moves the snapshot, and its next attempt is followed", async () => {
  const { get, followLoad, indexLater } = await whileLoading();
  get.mockReturnValue({ upload: FAILED });
  expect(await indexLater()).toBe(10n);
  expect(vi.getTimerCount()).toBe(0);
  followLoad(LOADING);
  expect(vi.getTimerCount()).toBe(1);
});

test("a lost upload moves the snapshot and ends the polling", async () => {
  const { get, indexLater } = await whileLoading();
  get.mockRejectedValue(new ConnectError("no such upload", Code.NotFound));
  expect(await indexLater()).toBe(10n);
  expect(vi.getTimerCount()).toBe(0);
});
