// One figure of a person's summary.
import { Group } from "@mantine/core";
import type { ReactNode } from "react";
import classes from "./person.module.css";

interface Props {
  id: string;
  label: string;
  value: string;
  note?: string | false;
  /** Shown beside the label. */
  children?: ReactNode;
}

export function Figure({ id, label, value, note, children }: Props) {
  return (
    <div>
      <Group component="dt" gap={2}>
        {label}
        {children}
      </Group>
      <dd>
        <span className={classes.figure} data-figure={id}>
          {value}
        </span>
        {note && (
          <span className={classes.age} data-note={id}>
            {note}
          </span>
        )}
      </dd>
    </div>
  );
}
