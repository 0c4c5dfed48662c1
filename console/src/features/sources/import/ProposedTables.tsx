// The tables of a proposed import, and the sources that it does not load.
import { Text } from "@mantine/core";
import type {
  ImportTable,
  ProposeImportResponse,
  SkippedSource,
} from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Section } from "@/ui/Section";
import { useConceptName } from "../../business-events/Concepts";
import { ROW_KEY } from "../defaults";
import { NEXT_FILES } from "../mapping";
import { kindName, useT } from "../texts";
import { type Source, sourceName } from "./samples";
import { tagName } from "./tags";

const CONCEPTS_SHOWN = 2;

interface Props {
  model: ProposeImportResponse;
  sources: Source[];
}

export function ProposedTables({ model, sources, tags }: Props & { tags: Map<string, string[]> }) {
  const t = useT();
  const f = useFormat();
  const conceptName = useConceptName();
  const samplesOf = ({ samples }: ImportTable) =>
    samples.flatMap((at) => sources[at]?.sample ?? []);
  const list = (items: string[] = []) => f.list(items.filter(Boolean)) || "—";
  function conceptsOf({ concepts }: ImportTable) {
    const names = list(concepts.slice(0, CONCEPTS_SHOWN).map(conceptName));
    const count = concepts.length - CONCEPTS_SHOWN;
    return count > 0 ? t("import.moreConcepts", { names, count }) : names;
  }
  function keyOf({ target }: ImportTable) {
    return target?.key.includes(ROW_KEY) ? t("import.noKey") : list(target?.key);
  }
  function kindOf({ target }: ImportTable) {
    if (!target?.create) return t("import.existing");
    return kindName(t, target);
  }
  function nextFileOf({ target }: ImportTable) {
    const known = NEXT_FILES.find((one) => one === target?.nextFile);
    return [known && t(`nextFile.${known}`), ...(target?.rangeScope ?? [])].join(" · ") || "—";
  }
  const columns: (Column<ImportTable> | false)[] = [
    { key: "table", header: t("table"), cell: ({ target }) => target?.table },
    {
      key: "source",
      header: t("import.source"),
      cell: (one) => list(samplesOf(one).map(sourceName)),
    },
    {
      key: "rows",
      header: t("rows"),
      align: "right",
      cell: (one) => f.number(samplesOf(one).reduce((sum, { rowCount }) => sum + rowCount, 0n)),
    },
    model.tables.some(({ concepts }) => concepts.length > 0) && {
      key: "concepts",
      header: t("import.concepts"),
      cell: conceptsOf,
    },
    { key: "kind", header: t("kind"), cell: kindOf },
    { key: "key", header: t("import.key"), cell: keyOf },
    {
      key: "identifiers",
      header: t("identifiers"),
      cell: ({ target }) => list(target?.identifiers.map(({ column }) => column)),
    },
    model.tables.some(({ target, lookups }) => target?.parent || lookups.length > 0) && {
      key: "links",
      header: t("import.links"),
      cell: ({ target, lookups }) => list([target?.parent ?? "", ...lookups]),
    },
    { key: "next", header: t("import.nextFile"), cell: nextFileOf },
  ];
  const notes = model.tables.flatMap(({ target }) => {
    if (!target) return [];
    const { table, exclude, guestsBy } = target;
    const sensitive = Object.keys(target.sensitivity).sort();
    const tagged = tags.get(table)?.map(tagName) ?? [];
    return [
      exclude.length > 0 ? t("import.excluded", { table, columns: f.list(exclude) }) : [],
      sensitive.length > 0 ? t("import.sensitive", { table, columns: f.list(sensitive) }) : [],
      tagged.length > 0 ? t("import.tags", { table, tags: f.list(tagged) }) : [],
      guestsBy.length > 0 ? t("import.guests", { table }) : [],
    ].flat();
  });
  return (
    <>
      <Section title={t("import.tables")} description={t("import.tablesHelp")} flush>
        <DataTable
          label={t("import.tables")}
          rows={model.tables}
          rowKey={(_, index) => index}
          columns={columns.filter((column) => column !== false)}
        />
      </Section>
      <div>
        {notes.map((note) => (
          <Text key={note} size="xs" c="dimmed">
            {note}
          </Text>
        ))}
      </div>
    </>
  );
}

export function SkippedSources({ model, sources }: Props) {
  const t = useT();
  const messageText = useMessageText();
  if (model.skipped.length === 0) return null;
  const columns: Column<SkippedSource>[] = [
    {
      key: "source",
      header: t("import.source"),
      cell: ({ sample }) => sources[sample] && sourceName(sources[sample].sample),
    },
    {
      key: "reason",
      header: t("reason"),
      cell: ({ sample, reason, reasonDetail, unreadable }) =>
        unreadable ? (
          <ErrorNotice error={sources[sample]?.error ?? reason} />
        ) : (
          messageText(reason, reasonDetail)
        ),
    },
  ];
  return (
    <Section title={t("import.skipped")} flush>
      <DataTable
        label={t("import.skipped")}
        rows={model.skipped}
        rowKey={({ sample }) => sample}
        columns={columns}
      />
    </Section>
  );
}
