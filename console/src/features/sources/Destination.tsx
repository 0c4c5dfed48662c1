// The table that a file is loaded into: an existing one, or a new one with a name and a kind.
import { Checkbox, Group, Select, Stack, TextInput } from "@mantine/core";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { useSession } from "@/api/session";
import { useFormat } from "@/i18n/format";
import { Section } from "@/ui/Section";
import { ROW_KEY } from "./defaults";
import {
  type Catalog,
  type Choices,
  canBeParent,
  canReplace,
  deletesRows,
  isName,
  lastingUses,
  type Mapping,
  withKey,
} from "./mapping";
import { NextFileFields } from "./NextFileFields";
import { GuestsField, ParentFields } from "./RelationFields";
import { KeyField, type RowKind, RowKindField } from "./RowFields";
import { useT } from "./texts";

/** No table can have this name. */
const NEW = "+";
const ROW_KINDS = ["attributes", "events", "child", "reference"] as const;

export function nameProblem({ existing, name }: Mapping, { tables }: Catalog) {
  if (existing) return undefined;
  if (!isName(name)) return "target.nameRule";
  return tables.some((table) => table.name === name.toLowerCase()) ? "target.nameTaken" : undefined;
}

interface Props {
  mapping: Mapping;
  catalog: Catalog;
  choices: Choices;
  onChange(changes: Choices): void;
}

export function Destination({ mapping, catalog, choices, onChange }: Props) {
  const [t, f] = [useT(), useFormat()];
  const { can } = useSession();
  const tables = catalog.tables.map((table) => ({ value: table.name, label: f.name(table) }));
  const problem = nameProblem(mapping, catalog);
  const { existing, kind, columns } = mapping;
  const key = existing?.columns.filter(({ name }) => existing.key.includes(name)) ?? [];
  function describe({ nextFile }: Table) {
    const replaces = nextFile === "complete" || nextFile === "range";
    if (replaces && !mapping.append) return t(`nextFile.existing.${nextFile}`);
    const isComputed = existing?.key.includes(ROW_KEY);
    return isComputed ? undefined : t(`kindHelp.${kind}`, { key: f.list(key.map(f.name)) });
  }
  const candidates = columns.filter(
    ({ use, type }) => use === "key" || (use === "data" && type !== "float"),
  );
  const parents = catalog.tables.filter(canBeParent);
  function chooseKind(chosen: RowKind) {
    const isChild = chosen === "child";
    const parent = isChild ? parents[0]?.name : "";
    onChange({
      kind: isChild ? "keyed" : chosen,
      parent,
      uses: lastingUses(choices),
      nextFile: undefined,
    });
  }
  return (
    <Section title={t("target.title")} description={existing && describe(existing)}>
      <Stack gap="sm">
        <Group gap="sm" align="flex-start">
          <Select
            w={200}
            label={t("table")}
            data={catalog.mayCreate ? [{ value: NEW, label: t("target.new") }, ...tables] : tables}
            value={mapping.existing?.name ?? NEW}
            allowDeselect={false}
            onChange={(table) =>
              onChange({
                table: table && table !== NEW ? table : "",
                uses: {},
                replace: false,
                append: false,
              })
            }
          />
          {!mapping.existing && (
            <TextInput
              w={200}
              label={t("target.name")}
              value={mapping.name}
              error={problem && t(problem)}
              onChange={(event) => onChange({ name: event.currentTarget.value })}
            />
          )}
        </Group>
        {!existing && (
          <RowKindField
            kinds={ROW_KINDS.filter((one) => one !== "child" || parents.length > 0)}
            value={mapping.parent ? "child" : kind}
            onChange={chooseKind}
          />
        )}
        <ParentFields {...{ mapping, parents, choices, onChange }} />
        {!existing && kind !== "attributes" && (
          <KeyField
            columns={candidates.map(({ name, header }) => ({ value: name, label: header }))}
            value={columns.filter(({ use }) => use === "key").map(({ name }) => name)}
            isRequired={kind === "reference" || Boolean(mapping.parent && !mapping.nextFile)}
            isComputed={deletesRows(mapping.nextFile) || Boolean(mapping.parent)}
            onChange={(chosen) => onChange({ uses: withKey(mapping, chosen) })}
          />
        )}
        <GuestsField mapping={mapping} onChange={onChange} />
        <NextFileFields mapping={mapping} onChange={onChange} />
        {canReplace(mapping) && can("load") && (
          <Checkbox
            label={t("target.replace")}
            description={t("target.replaceHelp")}
            checked={mapping.replace}
            onChange={(event) => onChange({ replace: event.currentTarget.checked })}
          />
        )}
        <Checkbox
          label={t("target.strict")}
          checked={choices.strict ?? false}
          onChange={(event) => onChange({ strict: event.currentTarget.checked })}
        />
      </Stack>
    </Section>
  );
}
