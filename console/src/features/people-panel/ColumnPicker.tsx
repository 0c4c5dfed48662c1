// The user's choice of member columns, which the browser remembers for all audiences.
import { Button, MultiSelect, Stack } from "@mantine/core";
import { useLocalStorage } from "@mantine/hooks";
import { useIdentifierTypes, useTags } from "@/api/catalog";
import { useFormat } from "@/i18n/format";
import { type Columns, defaultColumns, readColumns } from "./columns";
import { filterOptions } from "./options";
import type { Audience } from "./queries";
import { useT } from "./texts";

export function useColumnChoice(audience: Audience) {
  const [typesQuery, tagsQuery] = [useIdentifierTypes(), useTags()];
  const [stored, store] = useLocalStorage<Columns | null>({
    key: "tagma.memberColumns",
    defaultValue: null,
    getInitialValueInEffect: false,
  });
  const types = typesQuery.data?.types ?? [];
  const allTags = tagsQuery.data?.tags ?? [];
  const custom = readColumns(stored, types, allTags);
  const columns = custom ?? defaultColumns(types, allTags, audience.tags);
  return {
    ready: !typesQuery.isPending && !tagsQuery.isPending,
    columns,
    /** The definitions of `columns.tags`. */
    tags: columns.tags.flatMap((name) => allTags.find((tag) => tag.name === name) ?? []),
    isCustom: Boolean(custom),
    store,
    types,
    allTags,
  };
}

export type ColumnChoice = ReturnType<typeof useColumnChoice>;

export function ColumnPicker({ choice, inPopover }: { choice: ColumnChoice; inPopover?: boolean }) {
  const t = useT();
  const f = useFormat();
  const { columns, store } = choice;
  const shared = {
    searchable: true,
    filter: filterOptions,
    nothingFoundMessage: t("columns.noMatch"),
    // A click in a portal would count as outside the popover, and close it.
    comboboxProps: { withinPortal: !inPopover },
  };
  return (
    <Stack gap="sm">
      <MultiSelect
        {...shared}
        label={t("columns.identifiers")}
        data={choice.types.map(({ name }) => name)}
        value={columns.identifiers}
        onChange={(identifiers) => store({ ...columns, identifiers })}
      />
      <MultiSelect
        {...shared}
        label={t("columns.tags")}
        placeholder={t("columns.searchTags")}
        data={choice.allTags.map((tag) => ({ value: tag.name, label: f.name(tag) }))}
        value={columns.tags}
        onChange={(tags) => store({ ...columns, tags })}
      />
      {choice.isCustom && (
        <Button variant="subtle" mr="auto" onClick={() => store(null)}>
          {t("columns.reset")}
        </Button>
      )}
    </Stack>
  );
}
