// Removes a load or a table. Each call waits a few seconds for the people to be repaired.
import { call } from "@/api";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { IngestService } from "@/api/gen/tagma/ingest/v1/ingest_service_pb";

export async function undoLoad(producer: bigint) {
  for (;;) {
    const undone = await call(IngestService.method.undoLoad, { producer });
    if (undone.settledLogIndex) return undone;
  }
}

export async function deleteTable(name: string, deleteTags: string[] = [], purge = false) {
  const method = CatalogService.method.deleteTable;
  let progress = await call(method, { name, deleteTags, purge });
  while (!progress.finishedLogIndex) {
    progress = await call(method, { name, logIndex: progress.logIndex });
  }
  return progress;
}
