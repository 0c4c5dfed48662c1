// Chooses the period that rows must be in.
import { useReadPoint } from "@/api";
import { useFormat } from "@/i18n/format";
import type { Edit } from "../context";
import type { TimeWindow } from "../model/types";
import { printDate, readDate } from "../model/values";
import { CALENDAR_UNITS, lastDays, windowComplete } from "../model/window";
import { unitWords, windowKindWords } from "../sentences";
import { useT } from "../texts";
import { CLOCK_UNITS, LengthInput } from "./LengthInput";
import { type Choice, Phrase, TokenInput, TokenMenu, TokenSelect } from "./Token";

interface Props {
  value: TimeWindow;
  onChange: Edit<TimeWindow>;
  /** The kinds to offer. Default: all. */
  kinds?: readonly TimeWindow["kind"][];
}

export function TimeWindowInput({ value, onChange, kinds }: Props) {
  const [t, f, point] = [useT(), useFormat(), useReadPoint()];
  const isChosen = (window: TimeWindow) => windowKindWords(t, window) === windowKindWords(t, value);

  function choices(): Choice<TimeWindow>[] {
    const today = f.date(point?.asOfUnixUs ?? Date.now() * 1000);
    const monthAgo = printDate((readDate(today) ?? 0) - 29);
    const calendar = CALENDAR_UNITS.flatMap((unit) =>
      (["this", "previous"] as const).map((kind) => ({ kind, unit })),
    );
    const all: Choice<TimeWindow>[] = [
      { value: lastDays(30), text: t("window.last.menu") },
      { value: { kind: "all" }, text: t("window.all") },
      { value: { kind: "ago", from: "60", to: "30", unit: "day" }, text: t("window.ago.menu") },
      { value: { kind: "dates", from: monthAgo, to: today }, text: t("window.dates.menu") },
      ...calendar.map((window, index) => ({
        value: window,
        text: windowKindWords(t, window),
        section: index ? undefined : "",
      })),
    ];
    return all.filter((choice) => kinds?.includes(choice.value.kind) ?? true);
  }

  const kind = (
    <TokenMenu
      label={t("field.window")}
      text={windowKindWords(t, value)}
      choices={choices}
      isChosen={isChosen}
      onChange={(window) => isChosen(window) || onChange(window)}
    />
  );
  if (value.kind === "last") {
    return (
      <Phrase>
        {kind}
        <LengthInput
          value={value}
          units={CLOCK_UNITS}
          onChange={(length, change) => onChange({ ...value, ...length }, change)}
        />
      </Phrase>
    );
  }
  if (value.kind !== "ago" && value.kind !== "dates") return kind;
  const [from, to] = (["from", "to"] as const).map((end) => (
    <TokenInput
      key={end}
      label={t(`field.${end}`)}
      type={value.kind === "ago" ? "number" : "date"}
      value={value[end]}
      invalid={!windowComplete(value)}
      onChange={(typed, change) => onChange({ ...value, [end]: typed }, change)}
    />
  ));
  const unit = value.kind === "ago" && (
    <TokenSelect
      label={t("field.unit")}
      value={value.unit}
      values={CLOCK_UNITS}
      words={(each) => unitWords(t, each, "")}
      onChange={(chosen) => onChange({ ...value, unit: chosen })}
    />
  );
  return <Phrase>{t.rich(`window.${value.kind}.frame`, { kind, from, to, unit })}</Phrase>;
}
