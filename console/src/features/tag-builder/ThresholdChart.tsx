// The histogram of one RFM measure, with a threshold that is dragged or moved with the arrow keys.
import { type KeyboardEvent, type PointerEvent, useState } from "react";
import type { GroupCounts } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { useFormat } from "@/i18n/format";
import { groupLabel } from "../people-panel/groups";
import type { RfmMeasureName } from "../tags/document";
import { ValueBars } from "../tags/ValueBars";
import classes from "./Builder.module.css";
import { useT } from "./texts";
import { scaleOf } from "./thresholdScale";

interface Props {
  measure: RfmMeasureName;
  name: string;
  histogram: GroupCounts[];
  threshold: string;
  onChange(threshold: string): void;
}

const KEY_STEPS: Record<string, number> = {
  ArrowRight: 1,
  ArrowUp: 1,
  ArrowLeft: -1,
  ArrowDown: -1,
  PageUp: 10,
  PageDown: -10,
  Home: -Infinity,
  End: Infinity,
};

export function ThresholdChart({ measure, name, histogram, threshold, onChange }: Props) {
  const [t, f] = [useT(), useFormat()];
  // Only the released threshold is previewed: each preview scans the events.
  const [dragged, setDragged] = useState<string>();
  const bins = histogram.map(({ group, counts }) => {
    const { low, high } =
      group?.values.case === "bin"
        ? group.values.value
        : { low: group?.values.value, high: group?.values.value };
    return { low: Number(low), high: Number(high), people: counts[0] ?? 0n };
  });
  const scale = scaleOf(bins, measure !== "monetary");
  const value = Number(dragged ?? threshold);
  const position = scale.positionOf(value);
  const tallest = Math.max(1, ...bins.map(({ people }) => Number(people)));
  const words = t(measure === "recency" ? "rfm.atMost" : "rfm.atLeast", { value: f.number(value) });
  const bars = bins
    .map(({ people }, x) =>
      people ? `M${x} 1v-${Math.max(Number(people) / tallest, 0.02)}h.85V1z` : "",
    )
    .join("");
  const clip =
    measure === "recency"
      ? `inset(0 ${100 - position * 100}% 0 0)`
      : `inset(0 0 0 ${position * 100}%)`;

  function valueUnder({ currentTarget, clientX }: PointerEvent<HTMLElement>): string {
    const { left, width } = currentTarget.getBoundingClientRect();
    return scale.valueAt((clientX - left) / width);
  }
  function press(event: PointerEvent<HTMLElement>) {
    if (event.button !== 0) return;
    event.currentTarget.setPointerCapture(event.pointerId);
    setDragged(valueUnder(event));
  }
  function step(event: KeyboardEvent) {
    const steps = KEY_STEPS[event.key];
    if (steps === undefined) return;
    event.preventDefault();
    onChange(scale.valueAt(scale.positionOf(value + steps * scale.step)));
  }
  const rows = histogram.map(({ group, counts }, index) => ({
    key: String(index),
    label: groupLabel(f, "decimal", group),
    count: counts[0] ?? 0n,
  }));
  return (
    <>
      <div
        role="slider"
        tabIndex={0}
        className={classes.histogram}
        aria-label={t("rfm.slider", { measure: name })}
        aria-valuenow={value}
        aria-valuetext={words}
        aria-valuemin={Math.min(scale.min, value)}
        aria-valuemax={Math.max(scale.max, value)}
        onKeyDown={step}
        onPointerDown={press}
        onPointerMove={(event) => dragged !== undefined && setDragged(valueUnder(event))}
        onPointerUp={(event) => dragged !== undefined && onChange(valueUnder(event))}
        onLostPointerCapture={() => setDragged(undefined)}
      >
        {[undefined, clip].map((clipPath) => (
          <div key={clipPath ? "high" : "all"} style={{ clipPath }} data-high={clipPath && true}>
            <svg viewBox={`0 0 ${bins.length} 1`} preserveAspectRatio="none" aria-hidden>
              <path d={bars} />
            </svg>
          </div>
        ))}
        <span className={classes.handle} style={{ left: `${position * 100}%` }} />
      </div>
      <div className={classes.axis}>
        <span>{f.compact(scale.min)}</span>
        <strong>{words}</strong>
        <span>
          {f.compact(scale.max)}
          {(bins.at(-1)?.high ?? 0) > scale.max && "+"}
        </span>
      </div>
      <details className={classes.details} data-small>
        <summary>{t("rfm.table")}</summary>
        <ValueBars
          tag={name}
          rows={rows}
          total={rows.reduce((sum, { count }) => sum + count, 0n)}
        />
      </details>
    </>
  );
}
