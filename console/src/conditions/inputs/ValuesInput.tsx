// Chooses several values of a tag or column, from suggestions with their numbers of people.
import { Button } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useState } from "react";
import { useRead } from "@/api";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { matches } from "@/ui/pinyin";
import { TYPING_PAUSE_MS } from "../context";
import { choiceWords } from "../sentences";
import { useVocabulary } from "../vocabulary";
import classes from "./Inputs.module.css";
import { type Option, OptionList } from "./OptionList";
import { TokenPanel } from "./Token";

/** Where suggestions come from. A column's values ignore the card's time window. */
export type ValueSource = { tag: string } | { table: string; column: string; events: string[] };

interface Props {
  source?: ValueSource;
  values: string[];
  onChange(values: string[]): void;
}

const SUGGESTIONS = 200;

const tagOf = (source?: ValueSource) => (source && "tag" in source ? source.tag : "");

export const toggled = (values: string[], value: string) =>
  values.includes(value) ? values.filter((each) => each !== value) : [...values, value];

export function ValuesInput(props: Props) {
  const v = useVocabulary();
  const { values } = props;
  return (
    <TokenPanel
      label={v.t("field.values")}
      tone="value"
      text={choiceWords(v, values, tagOf(props.source)) || v.t("choose.values")}
      unfilled={values.length === 0}
    >
      {(close) => <ValueList {...props} onDone={close} />}
    </TokenPanel>
  );
}

function useSuggestions(source: ValueSource | undefined, search: string) {
  const request =
    source &&
    ("tag" in source
      ? { source: { case: "tag" as const, value: source.tag } }
      : {
          source: { case: "column" as const, value: { table: source.table, name: source.column } },
          events: source.events,
          includeGuests: true,
        });
  return useRead(
    InsightService.method.suggestValues,
    request && { ...request, search, limit: SUGGESTIONS },
  );
}

function ValueList({ source, values, onChange, onDone }: Props & { onDone(): void }) {
  const { t, f, tags, values: shown } = useVocabulary();
  const tag = tagOf(source);
  const [search, setSearch] = useState("");
  // Values that were chosen stay listed when they are unchecked, so that no row moves under the pointer.
  const [initial] = useState(values);
  const typed = search.trim();
  const [settled] = useDebouncedValue(typed, TYPING_PAUSE_MS);
  // A short list is searched here, which also finds pinyin initials.
  const common = useSuggestions(source, "");
  const remote = !!common.data?.hasMore && typed !== "";
  const found = useSuggestions(remote ? source : undefined, settled);
  const loading = common.isFetching || (remote && (found.isFetching || settled !== typed));

  const people = new Map(
    [...(found.data?.values ?? []), ...(common.data?.values ?? [])].map((each) => [
      each.value,
      each.people,
    ]),
  );
  const unlisted = [...initial, ...values].filter((value) => !people.has(value));
  // A value of the tag's definition can be chosen before any person has it.
  const defined = tags.get(tag)?.values.map(({ value }) => value) ?? [];
  const all = [...new Set([...unlisted, ...people.keys(), ...defined])];
  const listed = shown
    .sorted(tag, all, (value) => value)
    .filter((value) => matches(typed, value, shown.label(tag, value)));
  const isTyped = (value: string) => value === typed || shown.label(tag, value) === typed;
  const options: (Option & { values: string[] })[] = listed
    .sort((a, b) => Number(isTyped(b)) - Number(isTyped(a)))
    .map((value) => ({
      key: `value ${value}`,
      label: shown.label(tag, value) || t("values.empty"),
      note: people.has(value) ? f.compact(people.get(value)) : undefined,
      checked: values.includes(value),
      values: toggled(values, value),
    }));
  if (typed && !loading && !listed.some(isTyped)) {
    // A pasted list of values can be added in one step.
    const parts = typed
      .split(/[,，、\t]/)
      .map((part) => part.trim())
      .filter(Boolean);
    for (const added of parts.length > 1 ? [parts, [typed]] : [[typed]]) {
      const label = t("values.use", { value: added.join(" | ") });
      options.push({
        key: `new ${added.length}`,
        label,
        checked: false,
        values: [...new Set([...values, ...added])],
      });
    }
  }

  return (
    <>
      <OptionList
        label={t("field.values")}
        placeholder={t("values.search")}
        search={search}
        onSearch={setSearch}
        options={options}
        loading={loading}
        error={common.error ?? found.error}
        onPick={(option) => {
          onChange(option.values);
          setSearch("");
        }}
      />
      <div className={classes.footer}>
        {(remote ? found : common).data?.hasMore && <span>{t("values.more")}</span>}
        <Button variant="subtle" color="gray" size="compact-sm" onClick={() => onChange([])}>
          {t("values.clear")}
        </Button>
        <Button variant="subtle" size="compact-sm" onClick={onDone}>
          {t("values.done")}
        </Button>
      </div>
    </>
  );
}
