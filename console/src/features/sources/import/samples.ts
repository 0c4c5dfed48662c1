// The sources of an import: a sample of each uploaded file or sheet.
import { create, toBinary } from "@bufbuild/protobuf";
import { call, problemOf } from "@/api";
import { type TableSample, TableSampleSchema } from "@/api/gen/tagma/ingest/v1/sample_pb";
import { UploadService } from "@/api/gen/tagma/ingest/v1/upload_service_pb";

export interface Source {
  sample: TableSample;
  /** The ID of its upload. Absent for a table of a database. */
  upload?: string;
  /** Why it cannot be read, in a form that can be translated. */
  error?: unknown;
}

/** The connection of a database, as `SampleDatabase` accepts it. */
export interface Database {
  databaseJson: string;
  secrets: Record<string, string>;
}

/** All samples are sent in one request. */
const SAMPLES_BYTES_MAX = 3 * 1024 * 1024;

export const sourceName = ({ source, sheet }: TableSample) =>
  sheet ? `${source} · ${sheet}` : source;

/** Halves the largest sample until all of them together have at most `limit` bytes. */
export function trimSamples(samples: TableSample[], limit = SAMPLES_BYTES_MAX): void {
  const sizeOf = (sample: TableSample) => toBinary(TableSampleSchema, sample).length;
  const sized = samples.map((sample) => ({ sample, bytes: sizeOf(sample) }));
  while (sized.reduce((sum, { bytes }) => sum + bytes, 0) > limit) {
    const [largest] = sized
      .filter(({ sample }) => sample.columns[0]?.values.length)
      .sort((a, b) => b.bytes - a.bytes);
    if (!largest) return;
    for (const { values } of largest.sample.columns) values.length = Math.floor(values.length / 2);
    largest.sample.complete = false;
    largest.bytes = sizeOf(largest.sample);
  }
}

async function sampleUpload(id: string, signal: AbortSignal): Promise<Source[]> {
  const { upload } = await call(UploadService.method.getUpload, { id }, { signal });
  async function read(sheet: string): Promise<Source & { sheets: string[] }> {
    try {
      const request = { id, options: { sheet } };
      const { sample, sheets } = await call(UploadService.method.previewUpload, request, {
        signal,
      });
      return { upload: id, sample: sample ?? create(TableSampleSchema), sheets };
    } catch (error) {
      const { kind, message, detail } = problemOf(error);
      if (kind !== "invalid") throw error;
      // The server skips a source without columns as empty.
      const problem = detail?.diagnostic?.id === "empty_file" ? "" : message;
      const sample = create(TableSampleSchema, { source: upload?.file, sheet, problem });
      return { upload: id, sample, error, sheets: [] };
    }
  }
  const first = await read("");
  if (first.sheets.length <= 1) return [first];
  const sources: Source[] = [];
  for (const sheet of first.sheets) {
    sources.push(sheet === first.sample.sheet ? first : await read(sheet));
  }
  return sources;
}

/** One preview at a time, because each reads a whole file. */
export async function sampleUploads(ids: string[], signal: AbortSignal): Promise<Source[]> {
  const sources: Source[] = [];
  for (const id of ids) sources.push(...(await sampleUpload(id, signal)));
  trimSamples(sources.map(({ sample }) => sample));
  return sources;
}
