// A tag's definition in words.
import { Stack, Text } from "@mantine/core";
import { Fragment, type ReactNode } from "react";
import { useLoad } from "@/api";
import { NET_AMOUNT } from "@/api/businessEvents";
import { ExpressionWords } from "@/conditions";
import { rowsWords, windowKindWords, windowWords } from "@/conditions/sentences";
import { columnName, tableName, useVocabulary } from "@/conditions/vocabulary";
import { localeOf, useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { CodeBlock } from "@/ui/CodeBlock";
import { Facts } from "@/ui/Facts";
import { useLookalikeFacts } from "../lookalike/ScoreTag";
import { useManualFacts } from "../manual-tags/definition";
import { useModelFacts } from "../predictions/facts";
import { useRecommendFacts } from "../recommend-tag/facts";
import { readEvents, readThreshold } from "../tag-builder/fromDocument";
import { typedValue, valueWords } from "../tag-builder/layerValue";
import { serverSyntax } from "../tag-builder/syntax";
import {
  DEFAULT_RFM_CLASSES,
  RFM_MEASURES,
  type RfmMeasureName,
  type TagDocument,
} from "../tags/document";
import { useT as useTagsT } from "../tags/texts";
import { levelName, sensitivityName } from "../tags/words";
import classes from "./Detail.module.css";
import { useT } from "./texts";
import { scheduleWords, testWords } from "./words";

type Fact = { label: string; value: ReactNode };

function Cases({ cases }: { cases: { value: string; when: ReactNode }[] }) {
  return (
    <dl className={classes.cases}>
      {cases.map(({ value, when }, index) => (
        <Fragment key={index}>
          <dt>{value}</dt>
          <dd>{when}</dd>
        </Fragment>
      ))}
    </dl>
  );
}

function Rules({ document: { rules = [], kind = "" } }: { document: TagDocument }) {
  const [t, f] = [useT(), useFormat()];
  const cases = rules.map(({ when, value }) => ({
    value: valueWords(f, kind, typedValue(value)),
    when: when.trim().toUpperCase() === "TRUE" ? t("otherwise") : <ExpressionWords text={when} />,
  }));
  return (
    <>
      <Cases cases={cases} />
      <Text size="xs" c="dimmed">
        {t("firstMatch")}
      </Text>
    </>
  );
}

function useMethodFacts({
  lookalike,
  aggregate,
  first,
  last,
  preference,
  recommend,
  rfm,
  source,
  dialect,
  on_missing,
}: TagDocument): Fact[] {
  const [t, words, v] = [useT(), useTagsT(), useVocabulary()];
  const keys = aggregate ?? first ?? last ?? preference ?? recommend ?? rfm;
  const events = useLoad(
    ["tag rows", keys],
    () => readEvents(keys ?? { table: "" }, serverSyntax),
    { enabled: Boolean(keys) },
  ).data;
  const column = (name = "") => columnName(v, keys?.table ?? "", name);
  const facts: Fact[] = [];
  const add = (label: string, value: ReactNode) => value && facts.push({ label, value });

  if (source) {
    const [table = "", name = ""] = source.split(".");
    add(t("source"), `${tableName(v, table)} · ${columnName(v, table, name)}`);
  }
  if (keys) {
    // Until the filter is parsed, and if that fails, it is shown as written.
    add(
      t("event"),
      rowsWords(
        v,
        events?.rows ?? { table: keys.table, events: keys.event ?? [], match: "and", filters: [] },
      ),
    );
    add(t("formula"), events ? events.formula : keys.where);
    add(
      t("period"),
      events && (windowWords(v.t, events.window) || windowKindWords(v.t, events.window)),
    );
  }
  const { order, refunds } = aggregate ?? rfm ?? {};
  add(t("order"), order && column(order));
  add(t("refunds"), refunds);
  add(t("dialect"), dialect);
  facts.push(...useRecommendFacts(recommend, column(recommend?.column)));
  facts.push(...useLookalikeFacts(lookalike));
  if (aggregate) {
    const name = words(`function.${aggregate.function}`);
    const measure = aggregate.column
      ? t("measureOf", { measure: name, column: column(aggregate.column) })
      : name;
    const canBeZero = aggregate.function === "sum" || aggregate.function.startsWith("count");
    const isZeroByDefault = canBeZero && on_missing !== "keep_last";
    const hasZero = aggregate.include_zero ?? isZeroByDefault;
    add(t("measure"), hasZero ? t("includeZero", { measure }) : measure);
    const cases = aggregate.bins?.map(({ value, below }, index, bins) => ({
      value,
      when: t(below === undefined ? "bin.last" : index === 0 ? "bin.first" : "bin.middle", {
        below: v.f.number(below),
        from: v.f.number(bins[index - 1]?.below),
      }),
    }));
    add(t("bins"), cases && <Cases cases={cases} />);
  }
  const end = first ?? last;
  if (end) {
    const value = end.column ? column(end.column) : words(`result.${end.value ?? "time"}`);
    const sentence = end.skip_blanks ? "endKnownValue" : "endValue";
    add(t("value"), t(sentence, { end: words(first ? "end.first" : "end.last"), value }));
  }
  if (preference) {
    const { top = 1, amount } = preference;
    add(
      t("value"),
      t(amount ? "topByAmount" : "topByCount", {
        count: top,
        column: column(preference.column),
        amount: column(amount),
      }),
    );
  }
  function thresholdWords(measure: RfmMeasureName): string {
    const { mode, fixed, percentile } = readThreshold(rfm?.[measure]);
    const value =
      mode === "fixed"
        ? v.f.number(fixed)
        : mode === "percentile"
          ? t("rfm.percentile", { value: percentile })
          : words(`threshold.${mode}`);
    const threshold = t(measure === "recency" ? "rfm.atMost" : "rfm.atLeast", { value });
    return measure === "frequency" && rfm?.count === "days"
      ? t("rfm.days", { threshold })
      : threshold;
  }
  if (rfm) {
    add(t("amount"), column(rfm.amount ?? NET_AMOUNT));
    for (const measure of RFM_MEASURES) add(words(`rfm.${measure}`), thresholdWords(measure));
    add(t("classes"), v.f.list(rfm.classes ?? DEFAULT_RFM_CLASSES));
    add(t("nonBuyers"), rfm.non_buyers);
  }
  return facts;
}

function SettingFacts({ document }: { document: TagDocument }) {
  const [t, words, common, { f, language }] = [useT(), useTagsT(), useCommon(), useVocabulary()];
  const { display = {}, tests = [], level = "derived", sensitivity = "internal" } = document;
  const hasTiming = Boolean(document.schedule || document.live || document.refresh);
  const items = [
    { label: common("name"), value: f.list(Object.values(display)) },
    {
      label: common("description"),
      value: document.description && inOneLanguage(document.description),
    },
    { label: words("folder"), value: document.category },
    { label: words("owner"), value: document.owner },
    { label: words("level"), value: levelName(words, level) },
    { label: words("sensitivity"), value: sensitivityName(words, sensitivity) },
    hasTiming && { label: t("schedule"), value: scheduleWords(t, localeOf(language), document) },
    { label: t("tests"), value: f.list(tests.map((test) => testWords(t, words, f, test))) },
  ];
  return <Facts items={items} />;
}

export function DefinitionWords({
  document,
  withSettings,
}: {
  document: TagDocument;
  withSettings?: boolean;
}) {
  const facts = [
    ...useMethodFacts(document),
    ...useManualFacts(document.manual),
    ...useModelFacts(document),
  ];
  return (
    <Stack gap="xs">
      {document.rules && <Rules document={document} />}
      {document.sql && <CodeBlock>{document.sql}</CodeBlock>}
      {facts.length > 0 && <Facts items={facts} />}
      {withSettings && <SettingFacts document={document} />}
    </Stack>
  );
}
