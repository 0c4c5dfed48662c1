// How fresh each of the user's tables is.
import { useRpc } from "@/api";
import { useRowCounts, useTables } from "@/api/catalog";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { QualityService } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { useT } from "./texts";

export default function Sources() {
  const [t, f, tables, { scope }] = [useT(), useFormat(), useTables(), useSession()];
  const counts = useRowCounts();
  const loads = useRpc(QualityService.method.listQuality, {}).data?.loads;
  // The tables that Tagma writes itself have no document.
  const documents = useRpc(DocumentService.method.getDocuments, {
    kind: "table",
    metadataOnly: true,
  });
  // Within a row scope, the server reports no statistics of whole tables.
  if (scope) return null;
  const own = (tables.data?.tables ?? []).filter((table) =>
    documents.data?.documents.some(({ name }) => name === table.name),
  );
  const loaded = (table: Table) => {
    const time = loads?.find((load) => load.table === table.name)?.finishedUnixUs;
    return <span title={f.time(time)}>{f.ago(time)}</span>;
  };
  return (
    <Section flush title={t("sources")}>
      <Loaded<unknown> query={tables.data ? documents : tables}>
        {() => (
          <DataTable
            label={t("sources")}
            rows={own.toSorted((a, b) => Number(b.rows - a.rows))}
            rowKey={(table) => table.name}
            maxHeight={320}
            columns={[
              {
                key: "name",
                header: t("sources.table"),
                cell: (table) => (
                  <Link plain to={paths.table(table.name)}>
                    {f.name(table)}
                  </Link>
                ),
              },
              {
                key: "rows",
                header: t("sources.rows"),
                align: "right",
                cell: (table) => f.number(counts[table.name]),
              },
              { key: "loaded", header: t("sources.loaded"), align: "right", cell: loaded },
            ]}
          />
        )}
      </Loaded>
    </Section>
  );
}
