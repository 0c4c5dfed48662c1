// What a load did, and why it rejected rows.
import { Button } from "@mantine/core";
import { useState } from "react";
import { useRead, useRpc } from "@/api";
import { useTables } from "@/api/catalog";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { QualityService } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import type { UploadReport } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { ReaderLinks } from "../audiences/RowActions";
import { LoadReview } from "../business-events/LoadReview";
import { ConvertDialog } from "./ConvertDialog";
import { DriftWarnings } from "./DriftWarnings";
import { LetterTable, useLetters } from "./LetterTable";
import { LoadEffect } from "./LoadEffect";
import { MemberReport } from "./MemberReport";
import { NextSteps } from "./NextSteps";
import { reasonName } from "./reasons";
import { TableLink } from "./TableLink";
import { TagsFailure } from "./TagsFailure";
import { useT } from "./texts";
import { UploadFrame } from "./UploadFrame";

function RejectedByLoad({ load }: { load: bigint }) {
  const letters = useLetters({ load });
  return (
    <Loaded query={letters.query}>
      {(page) => <LetterTable page={page} onMore={letters.more} ofOneLoad />}
    </Loaded>
  );
}

function useWarnings(report: UploadReport) {
  const { duplicates, duplicatesUnchecked, keyScope, expiredBefore } = report;
  const [t, f] = [useT(), useFormat()];
  const warnings = keyScope === "person" ? [t("key.perPerson")] : [];
  if (expiredBefore) warnings.push(t("expired", { day: expiredBefore }));
  const changed = report.replacement?.lastChangeUnixUs;
  if (changed) warnings.push(t("report.mayRevert", { time: f.time(changed) }));
  if (duplicatesUnchecked) warnings.push(t("duplicates.unchecked"));
  if (duplicates) {
    const { estimated, key } = duplicates;
    const rows = f.number(duplicates.rows);
    warnings.push(t(estimated ? "duplicates.about" : "duplicates.exact", { rows }));
    const columns = f.list(key);
    warnings.push(columns ? t("duplicates.byKey", { columns }) : t("duplicates.identical"));
  }
  return warnings;
}

/** The report's warnings. Rows that count twice can be removed here by giving the table a key. */
function ReportWarnings({ report }: { report: UploadReport }) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const table = useTables().data?.tables.find(({ name }) => name === report.table);
  const [isConverting, setConverting] = useState(false);
  const duplicates = table?.kind === "events" ? report.duplicates : undefined;
  const warnings = useWarnings({ ...report, duplicates });
  const key = duplicates?.key ?? [];
  return (
    <>
      <Warnings of={{ warnings }} />
      {key.length > 0 && can("define") && (
        <Button mr="auto" onClick={() => setConverting(true)}>
          {t("duplicates.convert", { columns: f.list(key) })}
        </Button>
      )}
      {isConverting && table && (
        <ConvertDialog table={table} proposedKey={key} onClose={() => setConverting(false)} />
      )}
    </>
  );
}

/** The rows of a table with a key, in which a row of the file may have replaced an earlier one. */
function useRowsInTable(name: string): bigint | undefined {
  const { can } = useSession();
  const isKeyed = useTables().data?.tables.find((one) => one.name === name)?.kind === "keyed";
  const request = isKeyed && can("count") ? { table: name } : undefined;
  const described = useRead(CatalogService.method.describeTable, request);
  return described.isPlaceholderData ? undefined : described.data?.summary?.rows;
}

interface Props {
  file: string;
  report: UploadReport;
  /** Starts another upload, with this file if one is given. */
  onNext(file?: File): void;
}

export function UploadReportView({ file, report, onNext }: Props) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const { table, load, rows, rejected, created, quarantined, alreadyLoaded, replacement } = report;
  const total = useRowsInTable(table);
  const tags = report.tags.map((name) => ({ kind: "tag", name }));
  const isUnchanged = alreadyLoaded && (replacement?.wasReplaced ?? true);
  const listed = useRpc(QualityService.method.listQuality, { table }).data;
  const quality = listed?.loads.find((one) => one.producer === load);
  const reasons = quality?.refused.map(
    (one) => `${reasonName(t, one.reason)} ${f.number(one.rows)}`,
  );
  const outcome = rows === 0n && rejected > 0n ? "report.none" : "report.done";
  const actions = (
    <>
      <Button variant="default" onClick={() => onNext()}>
        {t("report.another")}
      </Button>
      <Button variant="default" component={Link} to={paths.table(table)}>
        {t("report.open")}
      </Button>
    </>
  );
  return (
    <UploadFrame actions={actions}>
      <Section
        title={<span role="status">{t(isUnchanged ? "report.known" : outcome, { file })}</span>}
      >
        <Facts
          items={[
            { label: t("table"), value: <TableLink name={table} /> },
            { label: t("rowsWritten"), value: f.number(rows) },
            report.guests > 0n && { label: t("report.guests"), value: f.number(report.guests) },
            total !== undefined && { label: t("report.total"), value: f.number(total) },
            replacement !== undefined && {
              label: t("report.deleted"),
              value: f.number(replacement.deleted),
            },
            !!replacement?.kept && { label: t("report.kept"), value: f.number(replacement.kept) },
            { label: t("rejected"), value: f.number(rejected) },
            report.suppressed > 0n && {
              label: t("suppressed"),
              value: f.number(report.suppressed),
            },
            { label: t("created"), value: f.number(created) },
            quarantined > 0n && { label: t("report.quarantined"), value: f.number(quarantined) },
            tags.length > 0 && { label: t("report.tags"), value: <ReaderLinks readers={tags} /> },
          ]}
        />
      </Section>
      {!isUnchanged && <LoadEffect of={report} />}
      <TagsFailure of={report} />
      <ReportWarnings report={report} />
      <Warnings of={listed} />
      <MemberReport report={report} />
      {rows > 0n && <LoadReview report={report} />}
      {rows > 0n && <NextSteps table={table} onFile={onNext} />}
      {!alreadyLoaded && <DriftWarnings of={quality} />}
      {rejected > 0n && (
        <Section title={t("report.why")} description={reasons?.join(" · ")} flush>
          {can("reveal") && <RejectedByLoad load={load} />}
        </Section>
      )}
    </UploadFrame>
  );
}
