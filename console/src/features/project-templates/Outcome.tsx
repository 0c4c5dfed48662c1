// What a mapping installs, what it keeps, and what it leaves out and why.
import { Stack, Text } from "@mantine/core";
import { Fragment } from "react";
import type { MappedDocument, MappedTable } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { useFormat } from "@/i18n/format";
import { type Cause, causesOf, tableOf } from "./choices";
import classes from "./Mapping.module.css";
import { fieldName } from "./MappingFields";
import { useT } from "./texts";

const KINDS = [
  "business_event",
  "tag",
  "segment",
  "view",
  "template",
  "campaign",
  "channel",
] as const;
const CAUSES = [
  "table",
  "column",
  "event",
  "name",
  "type",
  "permission",
  "source",
  "property",
] as const;

export function DocumentList({ documents }: { documents: readonly MappedDocument[] }) {
  const [t, f] = [useT(), useFormat()];
  return (
    <dl className={classes.outcome}>
      {KINDS.map((kind) => {
        const names = documents.filter((one) => one.kind === kind).map(f.name);
        return (
          names.length > 0 && (
            <Fragment key={kind}>
              <dt>{t(`kind.${kind}`)}</dt>
              <dd>{f.list(names)}</dd>
            </Fragment>
          )
        );
      })}
    </dl>
  );
}

interface Props {
  documents: readonly MappedDocument[];
  tables: readonly MappedTable[];
}

export function LeftOut({ documents, tables }: Props) {
  const [t, f] = [useT(), useFormat()];
  function heading({ input }: Cause) {
    const table = tables.find((one) => one.table?.key === tableOf(input.key))?.table;
    return t(`cause.${CAUSES.find((kind) => kind === input.kind) ?? "table"}`, {
      name: f.name(fieldName(input)),
      table: table && f.name(fieldName(table)),
    });
  }
  return (
    <Stack gap="md">
      {causesOf(documents).map((cause) => (
        <Stack key={`${cause.input.kind} ${cause.input.key}`} gap={6}>
          <Text fw={600}>{heading(cause)}</Text>
          {cause.leftOut.length > 0 && <DocumentList documents={cause.leftOut} />}
          {cause.reduced.length > 0 && (
            <Text size="xs" c="dimmed">
              {t("reduced", { names: f.list(cause.reduced.map(f.name)) })}
            </Text>
          )}
        </Stack>
      ))}
    </Stack>
  );
}
