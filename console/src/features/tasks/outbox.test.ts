// An outcome leaves the outbox only when the server has accepted or rejected it.
import { Code, ConnectError } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { flush, outboxOf } from "./outbox";

function storage() {
  const items = new Map<string, string>();
  return {
    getItem: (key: string) => items.get(key) ?? null,
    setItem: (key: string, value: string) => void items.set(key, value),
  };
}

const recorded = (id: string) => ({ id, outcome: "booked", note: "" });

test.each([
  ["no connection", ConnectError.from(new TypeError("Failed to fetch"))],
  ["a timeout", new ConnectError("", Code.Canceled)],
  ["an ended session", new ConnectError("", Code.Unauthenticated)],
  ["a proxy's error page", new ConnectError("HTTP 500", Code.Unknown)],
])("an outcome is kept after %s, for its own user", async (_, error) => {
  const kept = storage();
  outboxOf(kept, "ann").add(recorded("1"));
  await flush(
    outboxOf(kept, "ann"),
    () => Promise.reject(error),
    () => expect.unreachable(),
  );
  expect(outboxOf(kept, "ann").read()).toEqual([recorded("1")]);
  expect(outboxOf(kept, "bob").read()).toEqual([]);
});

test("a rejected outcome is reported and blocks no other, even one added meanwhile", async () => {
  const outbox = outboxOf(storage(), "ann");
  outbox.add(recorded("1"));
  const settled: [string, boolean][] = [];
  async function send({ id }: { id: string }) {
    if (id !== "1") return;
    outbox.add(recorded("2"));
    throw new ConnectError("already completed", Code.Aborted);
  }
  await flush(outbox, send, ({ id }, rejection) => settled.push([id, Boolean(rejection)]));
  expect(settled).toEqual([
    ["1", true],
    ["2", false],
  ]);
  expect(outbox.read()).toEqual([]);
});
