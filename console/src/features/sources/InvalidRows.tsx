// The rows of a file that cannot be parsed, by row and column.
import type { PreviewUploadResponse } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Section } from "@/ui/Section";
import { useT } from "./texts";

interface Props {
  of: PreviewUploadResponse | undefined;
  /** Whether such a row keeps the whole file from being used. */
  blocking?: boolean;
}

export function InvalidRows({ of, blocking }: Props) {
  const [t, f, messageText] = [useT(), useFormat(), useMessageText()];
  if (!of?.invalidCount) return null;
  const title = t("invalid.title", { count: of.invalidCount });
  return (
    <Section title={title} description={t(blocking ? "invalid.blocks" : "invalid.kept")} flush>
      <DataTable
        label={title}
        rows={of.invalid}
        rowKey={(row) => row.row}
        maxHeight={212}
        columns={[
          { key: "row", header: t("row"), width: 72, cell: (row) => f.number(row.row) },
          {
            key: "reason",
            header: t("reason"),
            cell: (row) => messageText(row.reason, row.reasonDetail),
          },
        ]}
      />
    </Section>
  );
}
