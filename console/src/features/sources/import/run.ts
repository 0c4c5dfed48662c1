// Loads the tables of a proposed import in order, and rolls all of them back if one fails.
import { create } from "@bufbuild/protobuf";
import { call, newId, problemOf, refresh } from "@/api";
import { readsTable } from "@/api/businessEvents";
import { BusinessEventService } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { type Connector, ConnectorService } from "@/api/gen/tagma/ingest/v1/connector_service_pb";
import {
  type LoadFigure,
  LoadFigureSchema,
  type RangeChange,
} from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import {
  type ImportTable,
  type ProposeImportResponse,
  type UploadFailure,
  UploadService,
  UploadState,
} from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { deleteTable, undoLoad } from "../removal";
import { retried } from "../sendFile";
import { type Database, type Source, sourceName } from "./samples";

const POLL_MS = 500;
/** A connector's default `delay` of 10 seconds, and a margin for times that are rounded. */
const CONNECTOR_DELAY_WAIT_MS = 12_000;

/** What one file or connector did to a table. */
export interface Imported {
  table: string;
  source: string;
  effect: LoadFigure[];
  range?: RangeChange;
  /** The number of a file's load. */
  load?: bigint;
  /** The tags that were created from its columns. */
  tags?: string[];
  tagsFailure?: UploadFailure;
}

/** A table could not be filled, for a reason that is not the error of a call. */
export class TableFailure extends Error {
  readonly reason: Partial<UploadFailure> | "exists" | "rejected" | "unread";
  constructor(reason: TableFailure["reason"]) {
    super("the table could not be imported");
    this.reason = reason;
  }
}

export type Outcome =
  /** `undo` returns the names of the changes that remain. */
  | { imported: Imported[]; undo(): Promise<string[]> }
  | { table: string; error: unknown; isCancelled: boolean; remaining: string[] };

interface Job {
  model: ProposeImportResponse;
  sources: Source[];
  database?: Database;
  /** The tag documents of new tables, by table. */
  tags: Map<string, string[]>;
  signal: AbortSignal;
  /** Called before each table, and without one before a rollback. */
  onStep(table?: string): void;
}

/** One change. Without `revert`, it cannot be undone. */
interface Change {
  name: string;
  revert?(): Promise<unknown>;
}

const tableName = ({ target }: ImportTable) => target?.table ?? "";
const figures = (rows: bigint, rejected: bigint, name = "rows") => [
  create(LoadFigureSchema, { name, after: String(rows) }),
  create(LoadFigureSchema, { name: "rejected", after: String(rejected) }),
];

async function loadFile(source: Source, table: ImportTable, job: Job, changes: Change[]) {
  const { upload: id, sample } = source;
  const isFirst = source === job.sources[table.samples[0] ?? -1];
  const documents = isFirst ? job.tags.get(tableName(table)) : undefined;
  const request = { id, options: { sheet: sample.sheet }, target: table.target, tags: documents };
  let { upload } = await call(UploadService.method.loadUpload, request);
  // A cancelled load is followed to its end too, because it may have finished first.
  const never = new AbortController().signal;
  while (upload?.state === UploadState.LOADING) {
    if (job.signal.aborted) await call(UploadService.method.cancelUpload, { id });
    const get = () => call(UploadService.method.getUpload, { id, waitMs: POLL_MS });
    upload = (await retried(get, never)).upload;
  }
  const { report, failure } = upload ?? {};
  const load = report?.alreadyLoaded ? undefined : (report?.load ?? failure?.incompleteLoad);
  // The rows of a new table are deleted with it.
  if (load && !table.target?.create) {
    changes.push({ name: sourceName(sample), revert: () => undoLoad(load) });
  }
  if (!report) throw new TableFailure(failure ?? {});
  if (report.rows === 0n && report.rejected > 0n) throw new TableFailure("rejected");
  refresh(report.logIndex);
  const effect = report.effect.length > 0 ? report.effect : figures(report.rows, report.rejected);
  const { range, tags, tagsFailure } = report;
  const names = { table: report.table, source: sourceName(sample) };
  return { ...names, effect, range, load, tags, tagsFailure };
}

const listConnectors = async () =>
  (await call(ConnectorService.method.listConnectors, {})).connectors;

async function sleep(durationMs: number, signal: AbortSignal) {
  for (let waitedMs = 0; waitedMs < durationMs; waitedMs += POLL_MS) {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    signal.throwIfAborted();
  }
}

/** Runs a connector, and waits until its table has what the source had at the start. */
async function catchUp(name: string, signal: AbortSignal) {
  const started = performance.now();
  const run = () => call(ConnectorService.method.controlConnector, { name, action: "run" });
  await run();
  for (;;) {
    await sleep(POLL_MS, signal);
    const connector = (await retried(listConnectors, signal)).find((one) => one.name === name);
    if (!connector || ["failed", "retrying", "paused"].includes(connector.state)) {
      throw new TableFailure({ message: connector?.lastError });
    }
    if (connector.state !== "waiting") continue;
    const { lagMs } = connector;
    if (lagMs !== undefined && lagMs <= performance.now() - started) return connector;
    // A new leader does not know of the request.
    await run();
  }
}

const hasReadRows = ({ position, rows, rejected, suppressed }: Connector) =>
  position !== "" || rows + rejected + suppressed > 0n;

/**
 * Runs the connectors, and returns their new state. If all rows of the source are too recent for
 * them, it waits and runs them again, because the purchase is proposed from the loaded rows.
 */
async function readSource(table: ImportTable, connectors: Connector[], { sources, signal }: Job) {
  async function runAll() {
    const states: Connector[] = [];
    for (const { name } of connectors) states.push(await catchUp(name, signal));
    return states;
  }
  const hasRows = table.samples.some((position) => sources[position]?.sample.rowCount);
  const first = await runAll();
  if (!hasRows || first.length === 0 || first.some(hasReadRows)) return first;
  await sleep(CONNECTOR_DELAY_WAIT_MS, signal);
  const second = await runAll();
  if (!second.some(hasReadRows)) throw new TableFailure("unread");
  return second;
}

async function connect(table: ImportTable, job: Job, changes: Change[]): Promise<Imported[]> {
  const name = tableName(table);
  if (table.connectorJson) {
    const request = { json: table.connectorJson, secrets: job.database?.secrets };
    await call(ConnectorService.method.saveConnector, request);
    if (!table.target?.create) changes.push({ name });
    const created = { name: String(JSON.parse(table.connectorJson).connector) };
    changes.push({
      ...created,
      revert: () => call(DocumentService.method.deleteDocument, { kind: "connector", ...created }),
    });
  }
  const before = (await listConnectors()).filter(
    (one) => one.table === name && one.kind === "database" && one.state !== "paused",
  );
  return (await readSource(table, before, job)).map(({ name: source, rows, rejected }, index) => {
    if (rows === 0n && rejected > 0n) throw new TableFailure("rejected");
    // A connector counts from its creation. A new one may have run before it was listed.
    const earlier = table.connectorJson ? undefined : before[index];
    const effect = earlier
      ? figures(rows - earlier.rows, rejected - earlier.rejected, "changed")
      : figures(rows, rejected);
    return { table: name, source, effect };
  });
}

/** Reverts the changes, the last one first, and returns the names of those that remain. */
async function rollBack(changes: Change[]): Promise<string[]> {
  const remaining: string[] = [];
  for (const { name, revert } of changes.toReversed()) {
    const isReverted = await revert?.().then(
      () => true,
      (error) => problemOf(error).kind === "not_found",
    );
    if (!isReverted) remaining.push(name);
  }
  return remaining;
}

/** The new tables cannot be deleted while the draft of the purchase reads them. */
async function undoImport(created: string[], changes: Change[]): Promise<string[]> {
  const { events } = await call(BusinessEventService.method.listBusinessEvents, {});
  for (const event of events.filter((one) => created.some((name) => readsTable(one, name)))) {
    if (event.confirmed) return changes.map(({ name }) => name);
    await call(DocumentService.method.deleteDocument, { kind: "business_event", name: event.name });
  }
  return await rollBack(changes).finally(refresh);
}

export async function runImport(job: Job): Promise<Outcome> {
  const { model, sources, database, signal, onStep } = job;
  const changes: Change[] = [];
  const imported: Imported[] = [];
  const created = model.tables.filter(({ target }) => target?.create).map(tableName);
  let current = model.tables.map(tableName)[0] ?? "";
  try {
    // A rollback must not delete a table that was created while the user read the proposal.
    const { tables } = await call(CatalogService.method.listTables, {
      forWriting: created.length > 0,
    });
    const taken = created.find((name) => tables.some((table) => table.name === name));
    current = taken ?? current;
    if (taken) throw new TableFailure("exists");
    const tagsOf = (name: string) => imported.find(({ table }) => table === name)?.tags;
    const record = (name: string) =>
      changes.push({ name, revert: () => deleteTable(name, tagsOf(name), true) });
    if (database && model.tablesYaml) {
      created.forEach(record);
      const files = [{ name: "tables.yaml", text: model.tablesYaml }];
      const request = { files, keepIdentifierTypes: true, requestId: newId() };
      await call(CatalogService.method.apply, request);
    }
    for (const table of model.tables) {
      current = tableName(table);
      onStep(current);
      if (database) {
        imported.push(...(await connect(table, job, changes)));
        continue;
      }
      if (table.target?.create) record(current);
      for (const source of table.samples.flatMap((position) => sources[position] ?? [])) {
        imported.push(await loadFile(source, table, job, changes));
        signal.throwIfAborted();
      }
    }
    return { imported, undo: () => undoImport(created, changes) };
  } catch (error) {
    onStep();
    const isCancelled = signal.aborted;
    return { table: current, error, isCancelled, remaining: await rollBack(changes) };
  } finally {
    refresh();
  }
}
