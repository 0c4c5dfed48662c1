// The retained versions of a tag, with their drift, and rolling back to one.

import { Badge, Button, Group, Text } from "@mantine/core";
import { useState } from "react";
import { write } from "@/api";
import type { DocumentRef } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { type Tag, TagService, type Version } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { useSession } from "@/api/session";
import { useAdvanced } from "@/app/advanced";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { notify } from "@/ui/notify";
import { Section } from "@/ui/Section";
import { useT as useTagsT } from "../tags/texts";
import { isUnique, useTagValues } from "../tags/values";
import { driftBetween } from "./drift";
import { References } from "./References";
import { useT } from "./texts";

/** By convention, a stability index above this is a significant shift. */
const LARGE_PSI = 0.25;

function DriftCell({ older, newer, tag }: { older?: Version; newer: Version; tag: Tag }) {
  const [t, f, values] = [useT(), useFormat(), useTagValues()];
  const advanced = useAdvanced();
  const drift = older && !isUnique(tag) && driftBetween(older, newer, tag.kind);
  if (!drift) return "—";
  if (drift.kind === "same") return t("drift.same");
  if (drift.kind === "median")
    return t("drift.median", {
      before: values.text(tag.name, drift.before),
      after: values.text(tag.name, drift.after),
    });
  const { value, before, after, psi } = drift;
  const large = psi !== undefined && psi > LARGE_PSI;
  return (
    <Group gap="xs" style={{ overflowWrap: "anywhere" }}>
      {t("drift.share", {
        value: values.text(tag.name, value),
        before: f.percent(before),
        after: f.percent(after),
      })}
      {large && !advanced && <Badge color="yellow">{t("drift.large")}</Badge>}
      {psi !== undefined && advanced && (
        <Badge color={large ? "yellow" : "gray"}>
          {t(large ? "drift.shifted" : "drift.psi", { psi: psi.toFixed(3) })}
        </Badge>
      )}
    </Group>
  );
}

interface Props {
  tag: Tag;
  /** Newest first. */
  versions: Version[];
  readers: DocumentRef[];
  mayRollBack: boolean;
}

export function Versions({ tag, versions, readers, mayRollBack }: Props) {
  const [t, words, f, { scope, can }] = [useT(), useTagsT(), useFormat(), useSession()];
  const [target, setTarget] = useState<Version>();
  const older = (row: Version) => versions[versions.indexOf(row) + 1];
  function people(row: Version) {
    const change = row.rows - (older(row)?.rows ?? row.rows);
    return (
      <>
        {change !== 0n && (
          <Text span size="xs" c="dimmed" mr="xs">
            {change > 0n && "+"}
            {f.number(change)}
          </Text>
        )}
        {f.number(row.rows)}
      </>
    );
  }
  // Statistics cover all people, so the server withholds them from a caller with a row scope.
  const statistics: Column<Version>[] = [
    { key: "people", header: words("column.coverage"), align: "right", cell: people },
    {
      key: "drift",
      header: t("version.drift"),
      cell: (row) => <DriftCell older={older(row)} newer={row} tag={tag} />,
    },
  ];
  const columns: Column<Version>[] = [
    {
      key: "version",
      header: t("version"),
      cell: ({ version, rolledBackTo }) => (
        <Group gap="xs">
          {String(version)}
          {version === tag.newest?.version && <Badge color="green">{t("version.current")}</Badge>}
          {rolledBackTo > 0n && (
            <Text span size="xs" c="dimmed">
              {t("version.restored", { version: rolledBackTo })}
            </Text>
          )}
        </Group>
      ),
    },
    {
      key: "time",
      header: t("version.time"),
      cell: (row) => (
        <Text span style={{ whiteSpace: "nowrap" }}>
          {f.time(row.asOfUnixUs)}
        </Text>
      ),
    },
    ...(scope || !can("count") ? [] : statistics),
    {
      key: "duration",
      header: t("version.duration"),
      align: "right",
      cell: (row) => f.duration(row.durationMs),
    },
    {
      key: "rollback",
      header: undefined,
      align: "right",
      cell: (row) =>
        mayRollBack &&
        row !== versions[0] && (
          <Button
            variant="subtle"
            size="compact-sm"
            aria-label={t("rollback.label", { version: row.version })}
            onClick={() => setTarget(row)}
          >
            {t("rollback")}
          </Button>
        ),
    },
  ];
  async function rollBack({ version }: Version) {
    await write(TagService.method.rollback, { name: tag.name, version });
    notify(t("rollback.done", { version }));
  }
  return (
    <Section title={t("versions")} flush>
      <DataTable
        label={t("versions")}
        rows={versions}
        columns={columns}
        rowKey={(row) => row.version}
        maxHeight={400}
      />
      <ConfirmDialog
        opened={Boolean(target)}
        onClose={() => setTarget(undefined)}
        title={t("rollback.label", { version: target?.version })}
        confirmLabel={t("rollback")}
        onConfirm={() => target && rollBack(target)}
        proposal={{ rollbackTag: tag.name, rollbackVersion: target?.version }}
      >
        {t("rollback.about", { time: f.time(target?.asOfUnixUs) })}
        {readers.length > 0 && (
          <>
            <Text mt="sm">{t("rollback.readers")}</Text>
            <References references={readers} />
          </>
        )}
      </ConfirmDialog>
    </Section>
  );
}
