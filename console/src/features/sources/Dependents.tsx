// The tags that a change of a table deletes, or the definitions that prevent it.
import { Text } from "@mantine/core";
import { useRpc } from "@/api";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { ReaderLinks } from "../audiences/RowActions";
import type { Reader } from "./tableDocument";
import { useT } from "./texts";

export const useLineage = () => useRpc(DocumentService.method.getDocuments, { metadataOnly: true });

export function Dependents({ tags, others }: { tags: Reader[]; others: Reader[] }) {
  const t = useT();
  const shown = others.length > 0 ? others : tags;
  if (shown.length === 0) return null;
  return (
    <div>
      <Text fw={600}>
        {others.length > 0 ? t("dependents.blocked") : t("dependents.tags", { count: tags.length })}
      </Text>
      <ReaderLinks readers={shown} />
    </div>
  );
}
