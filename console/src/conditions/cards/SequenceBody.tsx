// "Did in order": steps, a time limit, the gap between steps, and an event that breaks the chain.
import { ActionIcon } from "@mantine/core";
import { ArrowUp, Plus, Settings2, X } from "lucide-react";
import type { Edit } from "../context";
import { reveal } from "../focus";
import { EventPicker } from "../inputs/EventPicker";
import { LengthInput } from "../inputs/LengthInput";
import { AddFilter, FilterLines } from "../inputs/RowFilters";
import { TimeWindowInput } from "../inputs/TimeWindowInput";
import { Sentence, Token, TokenMenu } from "../inputs/Token";
import { nodeId } from "../model/ids";
import { emptyRows } from "../model/rows";
import { STEPS_MAX, toggleMode, withStepRows, withSteps } from "../model/sequence";
import { windowFor } from "../model/source";
import type { RowSelection, SequenceCard, SequenceStep, Span } from "../model/types";
import { MODES, reachedWords } from "../sentences";
import { useT } from "../texts";
import { useVocabulary } from "../vocabulary";
import classes from "./Cards.module.css";
import type { BodyProps } from "./TagBody";

const SPAN_UNITS = ["second", "minute", "hour", "day"] as const;

type Props = BodyProps<SequenceCard>;

export function SequenceBody({ card, onChange }: Props) {
  const { t, tables } = useVocabulary();
  const source = tables.get(card.steps[0]?.rows.table ?? "");
  function addStep() {
    const step = { id: nodeId(), rows: emptyRows() };
    onChange(withSteps(card, [...card.steps, step]));
    reveal(step.id, "input");
  }
  const window = (
    <TimeWindowInput
      value={card.window}
      onChange={(next, change) => onChange({ ...card, window: windowFor(source, next) }, change)}
    />
  );
  return (
    <>
      <Sentence>{t.rich("card.sequence", { window, steps: null })}</Sentence>
      {card.steps.map((step, index) => (
        <Step key={step.id} card={card} onChange={onChange} step={step} index={index} />
      ))}
      <Limits card={card} onChange={onChange} />
      <Sentence>
        {card.steps.length < STEPS_MAX && (
          <Token tone="action" icon={Plus} text={t("addStep")} onClick={addStep} />
        )}
        <Options card={card} onChange={onChange} />
      </Sentence>
    </>
  );
}

function Step({ card, onChange, step, index }: Props & { step: SequenceStep; index: number }) {
  const { t, tables } = useVocabulary();
  const setRows: Edit<RowSelection> = (rows, change) => {
    const window =
      rows.table === step.rows.table ? card.window : windowFor(tables.get(rows.table), card.window);
    onChange({ ...withStepRows(card, step.id, rows), window }, change);
  };
  const others = card.steps.filter((each) => each !== step);
  const button = { variant: "subtle", color: "gray", size: 24 };
  return (
    <div className={classes.step} data-node={step.id}>
      <span className={classes.number}>{index + 1}</span>
      <Sentence>
        <EventPicker
          value={step.rows}
          onChange={setRows}
          table={index > 0 ? card.steps[0]?.rows.table : undefined}
          timed
        />
        <AddFilter value={step.rows} onChange={setRows} />
        {index > 0 && (
          <ActionIcon
            {...button}
            aria-label={t("stepUp", { step: index + 1 })}
            onClick={() => onChange(withSteps(card, others.toSpliced(index - 1, 0, step)))}
          >
            <ArrowUp size={14} />
          </ActionIcon>
        )}
        {card.steps.length > 2 && (
          <ActionIcon
            {...button}
            aria-label={t("removeStep", { step: index + 1 })}
            onClick={() => onChange(withSteps(card, others))}
          >
            <X size={14} />
          </ActionIcon>
        )}
      </Sentence>
      <FilterLines value={step.rows} onChange={setRows} />
    </div>
  );
}

function Limits({ card, onChange }: Props) {
  const t = useT();
  const { within, gap, without } = card;
  if (!within) return null;
  const span = (key: "within" | "gap", value: Span) => (
    <LengthInput
      label={t(`field.${key}`)}
      value={value}
      units={SPAN_UNITS}
      onChange={(next, change) => onChange({ ...card, [key]: next }, change)}
    />
  );
  const setWithout: Edit<RowSelection> = (rows, change) =>
    onChange({ ...card, without: rows }, change);
  const partial = card.steps
    .slice(1)
    .flatMap((_, index) => [false, true].map((exactly) => ({ step: index + 1, exactly })));
  const reached = (
    <TokenMenu<SequenceCard["reached"]>
      label={t("field.reached")}
      text={reachedWords(t, card.reached)}
      choices={() =>
        [undefined, ...partial].map((value) => ({ value, text: reachedWords(t, value) }))
      }
      isChosen={(value) => reachedWords(t, value) === reachedWords(t, card.reached)}
      onChange={(value) => onChange({ ...card, reached: value })}
    />
  );
  const modes = MODES.filter(([mode]) => card.modes.includes(mode)).map(([, key]) => t(key));
  return (
    <>
      <Sentence>{t.rich("sequence.within", { reached, span: span("within", within) })}</Sentence>
      {gap && <Sentence>{t.rich("sequence.gap", { span: span("gap", gap) })}</Sentence>}
      {without && (
        <>
          <Sentence>
            {t.rich("sequence.without", {
              rows: (
                <EventPicker
                  value={without}
                  onChange={setWithout}
                  table={card.steps[0]?.rows.table}
                  timed
                />
              ),
            })}
            <AddFilter value={without} onChange={setWithout} />
          </Sentence>
          <FilterLines value={without} onChange={setWithout} />
        </>
      )}
      {modes.length > 0 && <div className={classes.note}>{modes.join(" · ")}</div>}
    </>
  );
}

function Options({ card, onChange }: Props) {
  const t = useT();
  const defaults = {
    within: { amount: "7", unit: "day" },
    gap: { amount: "1", unit: "day" },
    without: emptyRows(),
  } as const;
  const limit = (key: keyof typeof defaults) => ({
    text: t(`sequence.option.${key}`),
    value: { on: !!card[key], next: { ...card, [key]: card[key] ? undefined : defaults[key] } },
  });
  const modes = () =>
    MODES.map(([mode, key], index) => ({
      text: t(key),
      section: index === 0 ? "" : undefined,
      value: { on: card.modes.includes(mode), next: toggleMode(card, mode) },
    }));
  return (
    <TokenMenu<{ on: boolean; next: SequenceCard }>
      tone="action"
      icon={Settings2}
      text={t("sequence.options")}
      choices={() =>
        card.within
          ? [limit("within"), limit("gap"), limit("without"), ...modes()]
          : [limit("within")]
      }
      isChosen={({ on }) => on}
      onChange={({ next }) => onChange(next)}
    />
  );
}
