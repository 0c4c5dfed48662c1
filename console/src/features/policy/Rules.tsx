// The form for the folder tree and the rules.
import {
  Autocomplete,
  Button,
  Checkbox,
  MultiSelect,
  SimpleGrid,
  Stack,
  TagsInput,
  Textarea,
  TextInput,
} from "@mantine/core";
import { useCommon } from "@/i18n";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Section";
import { LEVELS } from "../tags/document";
import { useT as useTagsT } from "../tags/texts";
import type { Policy, Rule } from "./document";
import { useT } from "./texts";

const FIELDS = [
  "owner",
  "description",
  "category",
  "display",
  "display.zh",
  "display.en",
  "schedule",
  "tests",
] as const;

interface FieldsProps {
  rule: Rule;
  folders: string[];
  readOnly: boolean;
  onChange(rule: Rule): void;
}

function RuleFields({ rule, folders, readOnly, onChange }: FieldsProps) {
  const [t, words, common] = [useT(), useTagsT(), useCommon()];
  const set = (part: Partial<Rule>) => onChange({ ...rule, ...part });
  const typed = (key: "name" | "pattern" | "message") => ({
    readOnly,
    value: rule[key] ?? "",
    onChange: ({ target }: { target: HTMLInputElement }) => set({ [key]: target.value }),
  });
  const listed = (key: "levels" | "except" | "require" | "may_read", empty = common("none")) => ({
    readOnly,
    value: rule[key] ?? [],
    placeholder: rule[key]?.length ? undefined : empty,
    onChange: (values: string[]) => set({ [key]: values }),
  });
  const levels = LEVELS.map((value) => ({ value, label: words(`level.${value}`) }));
  const fields = FIELDS.map((value) => ({ value, label: t(`field.${value}`) }));
  return (
    <SimpleGrid cols={{ base: 1, sm: 3 }} spacing="sm">
      <TextInput label={t("rule.name")} {...typed("name")} />
      <MultiSelect<string> label={t("levels")} data={levels} {...listed("levels", common("all"))} />
      <Autocomplete
        label={t("category")}
        readOnly={readOnly}
        placeholder={common("all")}
        data={folders}
        value={rule.category ?? ""}
        onChange={(category) => set({ category })}
      />
      <TextInput label={t("pattern")} {...typed("pattern")} />
      <MultiSelect<string> label={t("require")} data={fields} {...listed("require")} />
      <TagsInput label={t("except")} {...listed("except")} />
      <TextInput label={t("message")} {...typed("message")} />
      <Stack gap="xs" justify="flex-end">
        <Checkbox
          label={t("approval")}
          disabled={readOnly}
          checked={rule.approval ?? false}
          onChange={({ target }) => set({ approval: target.checked })}
        />
        <Checkbox
          label={t("limitReads")}
          disabled={readOnly}
          checked={rule.may_read !== undefined}
          onChange={({ target }) => set({ may_read: target.checked ? ["base"] : undefined })}
        />
      </Stack>
      {rule.may_read && (
        <MultiSelect<string> label={t("mayRead")} data={levels} {...listed("may_read")} />
      )}
    </SimpleGrid>
  );
}

interface Props {
  policy: Policy;
  readOnly: boolean;
  onChange(policy: Policy): void;
}

export function Rules({ policy, readOnly, onChange }: Props) {
  const [t, common] = [useT(), useCommon()];
  const { rules, categories } = policy;
  const setRules = (next: Rule[]) => onChange({ ...policy, rules: next });
  return (
    <Stack maw={960} w="100%" mx="auto">
      <Section title={t("categories")} description={t("categories.about")}>
        <Textarea
          aria-label={t("categories")}
          rows={4}
          resize="vertical"
          readOnly={readOnly}
          value={categories.join("\n")}
          onChange={({ target }) => onChange({ ...policy, categories: target.value.split("\n") })}
        />
      </Section>
      {[...rules.entries()].map(([place, rule]) => (
        <Section
          key={place}
          title={t("rule.number", { number: place + 1 })}
          actions={
            !readOnly && (
              <Button variant="subtle" onClick={() => setRules(rules.toSpliced(place, 1))}>
                {common("delete")}
              </Button>
            )
          }
        >
          <RuleFields
            rule={rule}
            folders={[...new Set(categories.filter(Boolean))]}
            readOnly={readOnly}
            onChange={(next) => setRules(rules.with(place, next))}
          />
        </Section>
      ))}
      {rules.length === 0 && (
        <Section flush>
          <Empty title={t("empty")} description={t("empty.about")} />
        </Section>
      )}
      {!readOnly && (
        <Button
          variant="default"
          mr="auto"
          onClick={() => setRules([...rules, { name: `rule_${rules.length + 1}` }])}
        >
          {t("add")}
        </Button>
      )}
    </Stack>
  );
}
