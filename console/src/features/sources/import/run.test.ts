// The order of an import's calls, its rollback, and the size of its samples.
import { create, toBinary } from "@bufbuild/protobuf";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ConnectorSchema } from "@/api/gen/tagma/ingest/v1/connector_service_pb";
import { TableSampleSchema } from "@/api/gen/tagma/ingest/v1/sample_pb";
import {
  ProposeImportResponseSchema,
  UploadSchema,
  UploadState,
} from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { runImport } from "./run";
import { trimSamples } from "./samples";
import { importTags, tagName } from "./tags";

interface Input {
  id?: string;
  name?: string;
  producer?: bigint;
  target?: { table: string };
  tags?: string[];
  deleteTags?: string[];
}

const server = vi.hoisted(() => ({
  calls: [] as string[],
  tables: [] as string[],
  rows: 0n,
  pendingRows: 0n,
  readableAtMs: 0,
}));

vi.mock("@/api", () => ({
  refresh: () => undefined,
  problemOf: () => ({ kind: "internal" }),
  async call({ name }: { name: string }, input: Input) {
    if (name === "ListTables") return { tables: server.tables.map((name) => ({ name })) };
    if (name === "ListConnectors") {
      const connector = { name: "shop", table: "orders", kind: "database", state: "waiting" };
      return {
        connectors: [create(ConnectorSchema, { ...connector, lagMs: 0n, rows: server.rows })],
      };
    }
    if (name === "ControlConnector" && Date.now() >= server.readableAtMs) {
      server.rows += server.pendingRows;
      server.pendingRows = 0n;
    }
    const tags = input.tags ?? input.deleteTags ?? [];
    server.calls.push([name, input.id ?? input.name ?? input.producer, ...tags].join(" "));
    const report = {
      load: BigInt(server.calls.length),
      table: input.target?.table,
      rows: 1n,
      tags,
      alreadyLoaded: input.id === "known",
    };
    const upload =
      input.id === "bad"
        ? { state: UploadState.FAILED, failure: {} }
        : { state: UploadState.LOADED, report };
    return { upload: create(UploadSchema, upload), settledLogIndex: 1n, finishedLogIndex: 1n };
  },
}));

beforeEach(() => {
  server.calls = [];
  server.tables = ["members"];
});

afterEach(() => {
  vi.useRealTimers();
});

/** Imports a table whose `pendingRows` can be read after `delayMs`. `rows` were read earlier. */
async function importDatabase({ rows = 0n, pendingRows = 0n, delayMs = 0 }) {
  vi.useFakeTimers();
  Object.assign(server, { rows, pendingRows, readableAtMs: Date.now() + delayMs });
  const connectorJson = rows > 0n ? "" : '{"connector": "shop"}';
  const tables = [
    { samples: [0], target: { table: "orders", create: rows === 0n }, connectorJson },
  ];
  const outcome = runImport({
    model: create(ProposeImportResponseSchema, { tables }),
    sources: [{ sample: create(TableSampleSchema, { rowCount: rows + pendingRows }) }],
    database: { databaseJson: "{}", secrets: {} },
    tags: new Map(),
    signal: new AbortController().signal,
    onStep: () => undefined,
  });
  await vi.runAllTimersAsync();
  return outcome;
}

const withFigure = (name: string, after: string) => ({
  imported: [
    {
      effect: [
        { name, after },
        { name: "rejected", after: "0" },
      ],
    },
  ],
});

function importFiles(...ids: string[]) {
  const tables = [
    { samples: [0, 1], target: { table: "members" } },
    { samples: [2, 3], target: { table: "orders", create: true } },
  ];
  return runImport({
    model: create(ProposeImportResponseSchema, { tables }),
    sources: ids.map((upload) => ({ upload, sample: create(TableSampleSchema) })),
    tags: new Map(ids.includes("tagged") ? [["orders", ["city"]]] : []),
    signal: new AbortController().signal,
    onStep: () => undefined,
  });
}

test("files are loaded in the proposed order", async () => {
  expect(await importFiles("a", "b", "c")).toMatchObject({ imported: { length: 3 } });
  expect(server.calls).toEqual(["LoadUpload a", "LoadUpload b", "LoadUpload c"]);
});

test("a failure removes the new table and this import's loads, but not an earlier load", async () => {
  expect(await importFiles("known", "b", "bad")).toMatchObject({ table: "orders", remaining: [] });
  expect(server.calls.slice(3)).toEqual(["DeleteTable orders", "UndoLoad 2"]);
});

test("tags are created with a table's first file, and rolled back with the table", async () => {
  await importFiles("known", "known", "tagged", "bad");
  expect(server.calls.slice(2)).toEqual([
    "LoadUpload tagged city",
    "LoadUpload bad",
    "DeleteTable orders city",
  ]);
});

test("the stored columns of new customer tables become tags with free names", () => {
  const columns = ["phone", "city", "password"].map((name) => ({ name, type: "text" }));
  const source = { upload: "a", sample: create(TableSampleSchema, { columns }) };
  const identifiers = [{ column: "phone" }];
  const target = { create: true, kind: "attributes", identifiers, exclude: ["password"] };
  const tables = [
    { ...target, table: "members" },
    { ...target, table: "leads" },
    { ...target, table: "orders", kind: "keyed" },
    { ...target, table: "known", create: false },
  ].map((target) => ({ samples: [0], target }));
  const model = create(ProposeImportResponseSchema, { tables });
  const tags = importTags(model, [source], { language: "en", taken: ["city"] });
  expect([...tags].map(([table, documents]) => [table, ...documents.map(tagName)])).toEqual([
    ["members", "city_2"],
    ["leads", "city_3"],
  ]);
});

test("a table that was created during the review is neither loaded nor deleted", async () => {
  server.tables.push("orders");
  expect(await importFiles("a", "b", "c")).toMatchObject({ error: { reason: "exists" } });
  expect(server.calls).toEqual([]);
});

test("rows that are younger than the connector's delay are waited for", async () => {
  const outcome = await importDatabase({ pendingRows: 3n, delayMs: 10_000 });
  expect(outcome).toMatchObject(withFigure("rows", "3"));
});

test("rows that stay unread fail the import, which removes its connector", async () => {
  const outcome = await importDatabase({ pendingRows: 3n, delayMs: 60_000 });
  expect(outcome).toMatchObject({ error: { reason: "unread" }, remaining: [] });
  expect(server.calls.at(-1)).toBe("DeleteDocument shop");
});

test("an empty database table is read once", async () => {
  expect(await importDatabase({})).toMatchObject(withFigure("rows", "0"));
  expect(server.calls.filter((one) => one === "ControlConnector shop")).toHaveLength(1);
});

test("a second import from a database counts only its own rows", async () => {
  const outcome = await importDatabase({ rows: 100n, pendingRows: 2n });
  expect(outcome).toMatchObject(withFigure("changed", "2"));
});

test("only the largest samples are trimmed, and are then incomplete", () => {
  const samples = [10, 1000].map((length) => {
    const column = () => ({ values: Array.from({ length }, () => "value") });
    return create(TableSampleSchema, { complete: true, columns: [column(), column()] });
  });
  trimSamples(samples, 4000);
  const bytes = samples.reduce((sum, one) => sum + toBinary(TableSampleSchema, one).length, 0);
  expect(bytes).toBeLessThanOrEqual(4000);
  const shapes = samples.map(({ complete, columns }) => [
    complete,
    ...columns.map(({ values }) => values.length),
  ]);
  expect(shapes).toEqual([
    [true, 10, 10],
    [false, 250, 250],
  ]);
});
