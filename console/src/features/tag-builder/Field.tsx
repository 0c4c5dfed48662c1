// One labelled line of a method's form.
import { type ReactNode, useId } from "react";
import classes from "./Builder.module.css";
import type { TagForm } from "./form";

export interface FormProps {
  form: TagForm;
  onChange(form: TagForm): void;
}

export function Field({ label, children }: { label: string; children: ReactNode }) {
  const id = useId();
  return (
    // biome-ignore lint/a11y/useSemanticElements: the legend of a fieldset cannot be a grid cell
    <div role="group" aria-labelledby={id} className={classes.field}>
      <span id={id}>{label}</span>
      <div>{children}</div>
    </div>
  );
}
