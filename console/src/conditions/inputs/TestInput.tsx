// The operator of a test and the inputs that it takes.
import { Popover } from "@mantine/core";
import { useState } from "react";
import { matches } from "@/ui/pinyin";
import type { Edit } from "../context";
import {
  type FieldKind,
  isTime,
  MENUS,
  OPERATORS,
  type OperatorSection,
  valueType,
} from "../model/operators";
import type { Operator, Test } from "../model/types";
import { testGap, withOperator } from "../model/valueTest";
import { listWords, operatorMenuWords, operatorWords, partWords, testFrame } from "../sentences";
import { useT } from "../texts";
import { useVocabulary } from "../vocabulary";
import { Histogram, useBins } from "./Histogram";
import classes from "./Inputs.module.css";
import { CLOCK_UNITS, LengthInput } from "./LengthInput";
import { OptionList } from "./OptionList";
import { type Choice, TokenInput, TokenMenu, TokenPanel } from "./Token";
import { toggled, type ValueSource, ValuesInput } from "./ValuesInput";

interface Props {
  test: Test;
  onChange: Edit<Test>;
  /** Default: the type of the test, for a tag or column that is unknown. */
  kind?: FieldKind;
  source?: ValueSource;
  /** The value always exists, so "has a value" is not offered. */
  required?: boolean;
}

export function TestInput(props: Props) {
  const { test, onChange, kind = test.type, required } = props;
  const t = useT();
  const type = valueType(kind);

  function choices(): Choice<Operator>[] {
    const sections = Object.entries(MENUS[kind]) as [OperatorSection, Operator[]][];
    return sections.flatMap(([section, operators]) => {
      if (section === "presence" && required) return [];
      const heading =
        section === "compare" || section === "presence" ? "" : t(`section.${section}`);
      return operators.map((value, index) => ({
        value,
        text: operatorMenuWords(t, value, type),
        section: index === 0 ? heading : undefined,
      }));
    });
  }
  const op = (
    <TokenMenu
      label={t("field.operator")}
      text={operatorWords(t, test.op, test.type)}
      choices={choices}
      isChosen={(value) => value === test.op}
      onChange={(value) => value === test.op || onChange(withOperator(test, value, type))}
    />
  );
  return t.rich(testFrame(test.op), { op, value: <Operands {...props} /> });
}

function Operands(props: Props) {
  const { test, onChange, source } = props;
  const { input } = OPERATORS[test.op];
  if (input === "none") return null;
  if (input === "parts") return <PartsInput {...props} />;
  if (input === "choices") {
    return (
      <ValuesInput
        source={source}
        values={test.values}
        onChange={(values) => onChange({ ...test, values })}
      />
    );
  }
  if (input !== "duration") return <TypedOperands {...props} />;
  return (
    <LengthInput
      value={{ amount: test.values[0] ?? "", unit: test.unit ?? "day" }}
      units={CLOCK_UNITS.filter((unit) => unit !== "hour" || test.type === "timestamp")}
      onChange={({ amount, unit }, change) => onChange({ ...test, values: [amount], unit }, change)}
    />
  );
}

/** One or two typed values. A number tag shows its histogram while one of them has the focus. */
function TypedOperands({ test, onChange, source }: Props) {
  const t = useT();
  const [focused, setFocused] = useState<number>();
  const { input, limits } = OPERATORS[test.op];
  const type = limits || test.type === "number" ? "number" : isTime(test.type) ? "date" : "text";
  const tag = source && "tag" in source && test.type === "number" ? source.tag : "";
  const bins = useBins(tag, tag !== "" && focused !== undefined);
  const gap = testGap(test);
  const isRange = input === "range" || input === "partRange";
  const withValue = (index: number, value: string): Test => ({
    ...test,
    values: (isRange ? [0, 1] : [0]).map((each) =>
      each === index ? value : (test.values[each] ?? ""),
    ),
  });
  const field = (index: number, label: string) => (
    <TokenInput
      label={label}
      type={type}
      value={test.values[index] ?? ""}
      invalid={gap !== undefined && gap !== "value"}
      onFocus={() => setFocused(index)}
      onChange={(value, change) => onChange(withValue(index, value), change)}
    />
  );
  return (
    <Popover
      opened={focused !== undefined && !!bins && bins.length > 1}
      onDismiss={() => setFocused(undefined)}
      position="top-start"
      width={300}
      withRoles={false}
    >
      <Popover.Target>
        {/* biome-ignore lint/a11y/noStaticElementInteractions: the events come from the inputs inside */}
        <span className={classes.phrase} onBlur={() => setFocused(undefined)}>
          {isRange
            ? t.rich("range", { low: field(0, t("field.from")), high: field(1, t("field.to")) })
            : field(0, t("field.value"))}
        </span>
      </Popover.Target>
      <Popover.Dropdown p="xs" onMouseDown={(event) => event.preventDefault()}>
        {bins && (
          <Histogram
            bins={bins}
            test={test}
            onPick={(value) => onChange(withValue(focused ?? 0, value))}
          />
        )}
      </Popover.Dropdown>
    </Popover>
  );
}

/** Months, quarters, weekdays or days of the month. */
function PartsInput({ test, onChange }: Props) {
  const v = useVocabulary();
  const [search, setSearch] = useState("");
  const words = (value: string) => partWords(v, test.op, value);
  const all = Array.from({ length: OPERATORS[test.op].limits?.[1] ?? 0 }, (_, index) =>
    String(index + 1),
  );
  return (
    <TokenPanel
      label={v.t("field.values")}
      tone="value"
      width={220}
      text={listWords(v, test.values.map(words)) || v.t("choose.values")}
      unfilled={test.values.length === 0}
    >
      {() => (
        <OptionList
          label={v.t("field.values")}
          search={search}
          onSearch={setSearch}
          options={all
            .map((key) => ({ key, label: words(key), checked: test.values.includes(key) }))
            .filter(({ key, label }) => matches(search, label, key))}
          onPick={({ key }) =>
            onChange({
              ...test,
              values: toggled(test.values, key).sort((a, b) => Number(a) - Number(b)),
            })
          }
        />
      )}
    </TokenPanel>
  );
}
