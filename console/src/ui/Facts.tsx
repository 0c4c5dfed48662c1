// Labels with values. A missing value is shown as a dash.
import { Fragment, type ReactNode } from "react";
import classes from "./ui.module.css";

type Fact = { label: string; value: ReactNode };

export function Facts({ items }: { items: readonly (Fact | false | undefined)[] }) {
  return (
    <dl className={classes.facts}>
      {items.map(
        (item) =>
          item && (
            <Fragment key={item.label}>
              <dt>{item.label}</dt>
              <dd>{item.value === "" ? "—" : (item.value ?? "—")}</dd>
            </Fragment>
          ),
      )}
    </dl>
  );
}
