// Moves the snapshot when an upload's load ends, even if the user has left the upload page.
import { call, refresh } from "@/api";
import {
  type Upload,
  UploadService,
  UploadState,
} from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { BUSY_POLL_MS } from "@/api/readPoint";
import { retried } from "./sendFile";

/** The running loads, by upload ID. */
const followed = new Map<string, AbortController>();

async function poll(id: string, signal: AbortSignal): Promise<void> {
  const get = () => call(UploadService.method.getUpload, { id });
  let upload: Upload | undefined;
  do {
    await new Promise((resolve) => setTimeout(resolve, BUSY_POLL_MS));
    if (signal.aborted) return;
    upload = (await retried(get, signal).catch(() => undefined))?.upload;
  } while (upload?.state === UploadState.LOADING);
  if (signal.aborted) return;
  followed.delete(id);
  // After a failed or lost load, the snapshot may have rows that were undone.
  if (upload?.report) followLoad(upload);
  else refresh();
}

/** Takes each state of an upload that the page receives, and polls until its load has ended. */
export function followLoad({ id, state, report }: Upload): void {
  if (state !== UploadState.LOADING) {
    followed.get(id)?.abort();
    followed.delete(id);
    if (report) refresh(report.tagsLogIndex || report.logIndex);
  } else if (!followed.has(id)) {
    const polling = new AbortController();
    followed.set(id, polling);
    void poll(id, polling.signal);
  }
}
