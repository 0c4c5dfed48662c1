// Deletes a document of any kind but a tag or table.
import { DocumentService } from "./gen/tagma/catalog/v1/document_service_pb";
import { write } from "./queries";

/** With the `revision` that the user saw, a document that has changed since is a conflict. */
export function deleteDocument(
  kind: string,
  { name, revision }: { name: string; revision?: bigint },
) {
  return write(DocumentService.method.deleteDocument, { kind, name, revision });
}
