// What the demo is adding in the background, and what it could not add.
import type { DemoStep } from "@/features/sign-in/server";
import classes from "./demo.module.css";
import type { useT } from "./texts";

export const isPending = ({ state }: DemoStep) => state === "waiting" || state === "running";

interface Props {
  steps: DemoStep[];
  t: ReturnType<typeof useT>;
  onDismiss(): void;
}

export function DemoBanner({ steps, t, onDismiss }: Props) {
  const current = steps.find(isPending);
  const ended = steps.filter((step) => !isPending(step)).length;
  const problems = steps.flatMap(({ name, state, error }) =>
    state === "failed" || state === "skipped" ? [t(state, { step: t(`step.${name}`), error })] : [],
  );
  return (
    <div className={classes.banner} data-warning={problems.length > 0 || undefined}>
      <div role="status" className={classes.lines}>
        {current &&
          t("running", { step: t(`step.${current.name}`), number: ended + 1, total: steps.length })}
        {!current && problems.length === 0 && t("complete")}
        {problems.map((problem) => (
          <div key={problem}>{problem}</div>
        ))}
      </div>
      {current ? (
        <progress aria-label={t("progress")} value={ended} max={steps.length} />
      ) : (
        <button type="button" className={classes.dismiss} onClick={onDismiss}>
          {t("dismiss")}
        </button>
      )}
    </div>
  );
}
