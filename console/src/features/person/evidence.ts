// The source of an identifier or a merge, in words.
import type { Evidence } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import type { useT } from "./texts";

export function evidenceText(evidence: Evidence | undefined, t: ReturnType<typeof useT>): string {
  if (!evidence?.source) return t("identity.manual");
  const source = evidence.source.split(/[/\\]/).at(-1) || evidence.source;
  return t("identity.row", { source, row: evidence.sourceRow });
}
