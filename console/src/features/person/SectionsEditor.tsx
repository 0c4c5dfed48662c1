// Edits the sections of a template: their order, headings and contents.
import {
  ActionIcon,
  Button,
  type ComboboxItem,
  Group,
  MultiSelect,
  Paper,
  SimpleGrid,
  Stack,
  TextInput,
} from "@mantine/core";
import { ArrowDown, ArrowUp, Plus, Trash2 } from "lucide-react";
import { useSegments, useTables, useTags } from "@/api/catalog";
import { type Named, useFormat } from "@/i18n/format";
import { matches } from "@/ui/pinyin";
import { moved, newSection, type SectionDraft, sectionGaps } from "./draft";
import { useT } from "./texts";

const OPTIONS_SHOWN = 50;

interface PickerProps {
  label: string;
  items: readonly Named[] | undefined;
  value: string[];
  onChange(value: string[]): void;
  error?: string | false;
}

function Picker({ items = [], ...input }: PickerProps) {
  const [t, f] = [useT(), useFormat()];
  const data: ComboboxItem[] = items.map((item) => ({ value: item.name, label: f.name(item) }));
  return (
    <MultiSelect
      {...input}
      data={data}
      searchable
      hidePickedOptions
      nothingFoundMessage={t("editor.noOptions")}
      filter={({ search }) =>
        data
          .filter(
            ({ value, label }) => !input.value.includes(value) && matches(search, label, value),
          )
          .slice(0, OPTIONS_SHOWN)
      }
    />
  );
}

interface Props {
  sections: SectionDraft[];
  onChange(sections: SectionDraft[]): void;
  showGaps: boolean;
}

export function SectionsEditor({ sections, onChange, showGaps }: Props) {
  const t = useT();
  const [tags, segments] = [useTags().data?.tags, useSegments().data?.segments];
  const tables = useTables().data?.tables.filter(({ kind }) => kind !== "reference");
  function buttons(index: number) {
    const last = sections.length - 1;
    return [
      { label: t("editor.up"), Icon: ArrowUp, off: index === 0, to: moved(sections, index, -1) },
      {
        label: t("editor.down"),
        Icon: ArrowDown,
        off: index === last,
        to: moved(sections, index, 1),
      },
      {
        label: t("editor.remove"),
        Icon: Trash2,
        off: last === 0,
        to: sections.toSpliced(index, 1),
      },
    ];
  }
  return (
    <Stack gap="sm">
      {sections.map((section, index) => {
        const change = (changes: Partial<SectionDraft>) =>
          onChange(sections.with(index, { ...section, ...changes }));
        const gaps = sectionGaps(section);
        return (
          <Paper
            key={section.id}
            role="group"
            aria-label={t("editor.section", { number: index + 1 })}
            withBorder
            p="sm"
            bg="var(--surface-sunken)"
          >
            <Stack gap="xs">
              <Group gap={4} align="flex-start" wrap="nowrap">
                <TextInput
                  flex={1}
                  mr="xs"
                  aria-label={t("editor.heading")}
                  placeholder={t("editor.heading")}
                  value={section.heading}
                  onChange={(event) => change({ heading: event.currentTarget.value })}
                  error={showGaps && gaps.heading && t("gap.heading")}
                />
                {buttons(index).map(({ label, Icon, off, to }) => (
                  <ActionIcon
                    key={label}
                    variant="default"
                    size={32}
                    aria-label={label}
                    title={label}
                    disabled={off}
                    onClick={() => onChange(to)}
                  >
                    <Icon size={16} />
                  </ActionIcon>
                ))}
              </Group>
              <Picker
                label={t("editor.tags")}
                items={tags}
                value={section.tags}
                onChange={(tags) => change({ tags })}
                error={showGaps && gaps.content && t("gap.content")}
              />
              <SimpleGrid cols={{ base: 1, sm: 2 }} spacing="sm">
                <Picker
                  label={t("editor.tables")}
                  items={tables}
                  value={section.tables}
                  onChange={(tables) => change({ tables })}
                />
                <Picker
                  label={t("editor.segments")}
                  items={segments}
                  value={section.segments}
                  onChange={(segments) => change({ segments })}
                />
              </SimpleGrid>
            </Stack>
          </Paper>
        );
      })}
      <Group>
        <Button
          variant="default"
          leftSection={<Plus size={16} />}
          onClick={() => onChange([...sections, newSection(sections)])}
        >
          {t("editor.add")}
        </Button>
      </Group>
    </Stack>
  );
}
