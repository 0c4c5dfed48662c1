// A table of tinted cells, each of which opens its people. Its first two columns label a row.
import type { CSSProperties, ReactNode } from "react";
import type { People } from "@/api/people";
import { useFormat } from "@/i18n/format";
import { PeopleCount } from "@/ui/PeopleCount";
import classes from "./HeatTable.module.css";

export function HeatTable({ label, children }: { label: string; children: ReactNode }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <section className={classes.scroller} tabIndex={0}>
      <table className={classes.table} aria-label={label}>
        {children}
      </table>
    </section>
  );
}

interface CellProps {
  /** The strength of the tint, from 0 to 1. */
  heat: number;
  count: bigint;
  share: string;
  people: People | undefined;
  title: string;
  /** Hatches a cell whose number is not final. */
  hatched?: boolean;
}

export function HeatCell({ heat, count, share, people, title, hatched }: CellProps) {
  const f = useFormat();
  const style = { "--heat": Math.min(1, heat) } as CSSProperties;
  return (
    <td className={classes.cell} style={style} data-hatched={hatched || undefined}>
      <PeopleCount count={count} people={people} title={title}>
        <span className={classes.share}>{share}</span>{" "}
        <span className={classes.people}>{f.number(count)}</span>
      </PeopleCount>
    </td>
  );
}

/** A sample of the hatching, for a legend. */
export const Hatching = () => <span className={classes.hatching} aria-hidden />;
