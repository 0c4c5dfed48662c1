// Messages and goals, read-only.
import { Stack, Text } from "@mantine/core";
import { Fragment, use } from "react";
import { call, useLoad } from "@/api";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { rowsFromScalar } from "@/conditions";
import { rowsWords } from "@/conditions/sentences";
import { tableName, tagName, useVocabulary } from "@/conditions/vocabulary";
import { Definition } from "@/features/business-events/Definition";
import { EventPropertiesContext } from "@/features/delivery-form/eventProperties";
import classes from "./Deliveries.module.css";
import {
  type Content,
  DEFAULT_WINDOW,
  type Goal,
  type Message,
  type TemplatePart,
  templateParts,
} from "./spec";
import { useT } from "./texts";
import { useWords } from "./words";

function InputChip({ input, name }: Extract<TemplatePart, { input: string }>) {
  const [t, properties] = [useT(), use(EventPropertiesContext)];
  const label = {
    coupon: name,
    link: /\/\/([^/?#]*)/.exec(name)?.[1] ?? name,
    event: properties.find((each) => each.name === name)?.label ?? name,
  }[input];
  return (
    <span className={classes.placeholder} title={name}>
      {t(`chip.${input}`, { name: label })}
    </span>
  );
}

/** A template whose placeholders show the names of their tags, coupons and links. */
export function Template({ text }: { text: string }) {
  const [t, v] = [useT(), useVocabulary()];
  return templateParts(text).map((part, index) =>
    "text" in part ? (
      <Fragment key={index}>{part.text}</Fragment>
    ) : "input" in part ? (
      <InputChip key={index} {...part} />
    ) : (
      <span
        key={index}
        className={classes.placeholder}
        title={part.fallback && t("fallbackValue", { value: part.fallback })}
      >
        {tagName(v, part.tag)}
      </span>
    ),
  );
}

/** Fields that come first, as in a message. */
const LEADING = ["subject", "title", "text"];

/** With `rendered`, the content is a person's message and holds no placeholders. HTML stays text. */
export function ContentView({ content = {}, rendered }: { content?: Content; rendered?: boolean }) {
  const words = useWords();
  const names = [...new Set([...LEADING, ...Object.keys(content)])].filter((name) => content[name]);
  if (names.length === 0) return null;
  return (
    <div className={classes.message}>
      {names.map((name) => {
        const value = content[name];
        const text =
          typeof value === "object"
            ? Object.entries(value)
                .map((entry) => entry.join(" = "))
                .join("\n")
            : String(value);
        return (
          <Text key={name} fw={name === "subject" || name === "title" ? 600 : undefined}>
            {!LEADING.includes(name) && (
              <Text span size="xs" c="dimmed" mr="xs">
                {words.name("field", name)}
              </Text>
            )}
            {rendered ? text : <Template text={text} />}
          </Text>
        );
      })}
    </div>
  );
}

export function MessageView({ message: { content, variants = [] } }: { message: Message }) {
  const t = useT();
  return (
    <Stack gap="xs">
      <ContentView content={content} />
      {variants.map(({ name, layer, content }) => (
        <div key={name}>
          <Text size="xs" c="dimmed" mb={2}>
            {[t("variantNamed", { name }), layer].filter(Boolean).join(" · ")}
          </Text>
          <ContentView content={content} />
        </div>
      ))}
    </Stack>
  );
}

/** The goal's rows as a selection; `null` if its condition is invalid or does not fit the form. */
export function useGoalRows({ table, where }: Goal) {
  return useLoad(
    ["goal rows", table, where],
    async ({ signal }) => {
      if (!where) return rowsFromScalar(table) ?? null;
      // Columns can be named only inside a subquery.
      const expr = `EXISTS (SELECT 1 FROM t WHERE ${where}\n)`;
      const { outcome } = await call(SegmentService.method.parse, { expr }, { signal });
      const kind = outcome.case === "tree" ? outcome.value.kind : undefined;
      if (kind?.case !== "leaf" || kind.value.kind.case !== "exists") return null;
      return rowsFromScalar(table, kind.value.operands[0]) ?? null;
    },
    { placeholderData: undefined },
  );
}

export function GoalRows({ goal }: { goal: Goal }) {
  const [v, rows] = [useVocabulary(), useGoalRows(goal).data];
  return rows
    ? rowsWords(v, rows)
    : [tableName(v, goal.table), goal.where].filter(Boolean).join(" · ");
}

export function GoalWords({ goal }: { goal: Goal | undefined }) {
  const [t, words] = [useT(), useWords()];
  if (!goal) return t("goal.none");
  const span = words.span(goal.within ?? DEFAULT_WINDOW);
  return (
    <>
      {t.rich("goal.words", { rows: <GoalRows goal={goal} />, span })}
      <Definition event={goal.table} />
    </>
  );
}
