// Warns of the rows that a later row of the same file has replaced.
import type { LoadFigure } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import { useFormat } from "@/i18n/format";
import { Warnings } from "@/ui/Warnings";
import { useT } from "./texts";

export function RepeatedRows({ file, effect }: { file: string; effect: LoadFigure[] }) {
  const t = useT();
  const f = useFormat();
  const rows = effect.find(({ name }) => name === "repeated")?.after;
  if (!rows) return null;
  return <Warnings of={{ warnings: [t("repeated.warning", { file, rows: f.number(rows) })] }} />;
}
