// Sends a file to the server in parts, and repeats a part that was lost on the way.
import { call, problemOf } from "@/api";
import { type Upload, UploadService } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { isTransient, retryDelayMs } from "@/api/problem";

/** With the growing delay, this outlasts about half a minute without a connection. */
const RETRIES = 10;

export async function retried<R>(send: () => Promise<R>, signal: AbortSignal): Promise<R> {
  for (let attempt = 0; ; attempt += 1) {
    try {
      return await send();
    } catch (error) {
      const problem = problemOf(error);
      const mayPass = isTransient(problem) || problem.kind === "timeout";
      if (signal.aborted || attempt === RETRIES || !mayPass) throw error;
      await new Promise((resolve) => setTimeout(resolve, retryDelayMs(attempt, error)));
    }
  }
}

export async function sendFile(
  file: File,
  signal: AbortSignal,
  onProgress: (bytes: number) => void,
): Promise<Upload> {
  const announced = {
    file: file.name,
    sizeBytes: BigInt(file.size),
    modifiedUnixMs: BigInt(Math.max(0, Math.trunc(file.lastModified))),
  };
  const create = () => call(UploadService.method.createUpload, announced, { signal });
  const created = await retried(create, signal);
  let { upload } = created;
  try {
    while (upload && upload.receivedBytes < upload.sizeBytes) {
      const { id, receivedBytes: offset } = upload;
      const part = file.slice(Number(offset), Number(offset + created.partBytesMax));
      const data = new Uint8Array(await part.arrayBuffer());
      const put = () => call(UploadService.method.putUploadPart, { id, offset, data }, { signal });
      upload = (await retried(put, signal)).upload;
      onProgress(Number(upload?.receivedBytes));
    }
  } catch (error) {
    discard(upload?.id);
    throw error;
  }
  if (!upload) throw new Error("the response contains no upload");
  return upload;
}

/** Frees the server's space early. An upload that cannot be deleted expires. */
export function discard(id: string | undefined): void {
  if (id) call(UploadService.method.deleteUpload, { id }).catch(() => undefined);
}
