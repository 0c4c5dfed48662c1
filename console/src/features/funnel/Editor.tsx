// The funnel's settings: steps, times, order, audience and breakdown.
import { Checkbox, MultiSelect, Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { useTags } from "@/api/catalog";
import { FunnelMode } from "@/api/gen/tagma/segment/v1/expression_pb";
import { emptyRows, TimeWindowInput } from "@/conditions";
import { LengthInput } from "@/conditions/inputs/LengthInput";
import { toggleMode } from "@/conditions/model/sequence";
import { FormPart, type FormProps } from "@/features/analysis/AnalysisPage";
import { AudiencePart } from "@/features/analysis/AudiencePart";
import { RowsInput } from "@/features/analysis/RowsInput";
import { filterOptions } from "@/features/people-panel/options";
import { useFormat } from "@/i18n/format";
import classes from "./Funnel.module.css";
import { changed, type FunnelForm, tableOf, tablesOf } from "./form";
import { SplitSelect } from "./SplitSelect";
import { Steps } from "./Steps";
import { useT } from "./texts";
import { useFitPeriod } from "./useFitPeriod";

const SPAN_UNITS = ["second", "minute", "hour", "day"] as const;
const BREAKDOWNS_MAX = 3;
const MODES = [
  [FunnelMode.STRICT_INCREASE, "mode.increase"],
  [FunnelMode.STRICT_ORDER, "mode.order"],
  [FunnelMode.REENTRY, "mode.reentry"],
] as const;

export function Editor({ form, onChange }: FormProps<FunnelForm>) {
  const t = useT();
  const f = useFormat();
  const fit = useFitPeriod();
  const tags = (useTags().data?.tags ?? []).filter((tag) => tag.newest && tag.kind !== "text");
  const set = (changes: Partial<FunnelForm>) => onChange({ ...form, ...changes });
  return (
    <>
      <FormPart title={t("steps")}>
        <Steps
          form={form}
          onChange={(next) =>
            onChange(tablesOf(next).join() === tablesOf(form).join() ? next : fit(next))
          }
        />
      </FormPart>
      <FormPart title={t("time")} hint={t("time.hint")}>
        <div className={classes.times}>
          <span>{t("period")}</span>
          <div>
            <TimeWindowInput
              value={form.period}
              onChange={(period) => onChange(fit({ ...form, period }))}
            />
          </div>
          <span>{t("window")}</span>
          <LengthInput
            label={t("window")}
            value={form.window}
            units={SPAN_UNITS}
            onChange={(window) => set({ window })}
          />
        </div>
      </FormPart>
      <AudiencePart value={form.audience} onChange={(audience) => set({ audience })} />
      <FormPart title={t("breakdown")}>
        <MultiSelect
          aria-label={t("breakdown")}
          placeholder={form.breakdown.length < BREAKDOWNS_MAX ? t("breakdown.choose") : undefined}
          searchable
          filter={filterOptions}
          nothingFoundMessage={t("breakdown.noMatch")}
          maxValues={BREAKDOWNS_MAX}
          data={tags.map((tag) => ({ value: tag.name, label: f.name(tag) }))}
          value={form.breakdown}
          onChange={(breakdown) => set({ breakdown })}
        />
      </FormPart>
      <FormPart title={t("split")}>
        <SplitSelect form={form} onChange={onChange} />
      </FormPart>
      <FormPart title={t("order")}>
        <Order form={form} onChange={onChange} />
      </FormPart>
    </>
  );
}

function Order({ form, onChange }: FormProps<FunnelForm>) {
  const t = useT();
  const set = (changes: Partial<FunnelForm>) => onChange(changed(form, changes));
  const { modes, gap } = form;
  return (
    <Stack gap="xs">
      {MODES.filter(
        ([mode]) => mode !== FunnelMode.REENTRY || modes.includes(FunnelMode.STRICT_ORDER),
      ).map(([mode, key]) => (
        <Checkbox
          key={key}
          ml={mode === FunnelMode.REENTRY ? 28 : undefined}
          label={t(key)}
          checked={modes.includes(mode)}
          onChange={() => onChange(toggleMode(form, mode))}
        />
      ))}
      <Option
        label={t("gap")}
        onToggle={() => set({ gap: gap ? undefined : { amount: "1", unit: "day" } })}
      >
        {gap && (
          <LengthInput
            label={t("gap")}
            value={gap}
            units={SPAN_UNITS}
            onChange={(next) => set({ gap: next })}
          />
        )}
      </Option>
      {(["exclude", "only"] as const).map((key) => {
        const rows = form[key];
        if (key === "only" && !rows && tablesOf(form).length > 1) return null;
        return (
          <Option
            key={key}
            label={t(key)}
            onToggle={() => set({ [key]: rows ? undefined : emptyRows() })}
          >
            {rows && (
              <RowsInput
                value={rows}
                table={key === "only" ? tableOf(form) : undefined}
                onChange={(next) => set({ [key]: next })}
              />
            )}
          </Option>
        );
      })}
    </Stack>
  );
}

/** A rule that is on while it has an input. */
function Option({
  label,
  onToggle,
  children,
}: {
  label: string;
  onToggle(): void;
  children: ReactNode;
}) {
  return (
    <div>
      <Checkbox label={label} checked={Boolean(children)} onChange={onToggle} />
      {children && <div className={classes.option}>{children}</div>}
    </div>
  );
}
