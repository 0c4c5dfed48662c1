// A distribution as a table with a bar in each row.
import { Button } from "@mantine/core";
import { useState } from "react";
import type { People } from "@/api/people";
import { Bar } from "@/charts/Bar";
import { useFormat } from "@/i18n/format";
import { PeopleCount } from "@/ui/PeopleCount";
import classes from "./Tags.module.css";
import { useT } from "./texts";

export interface ValueRow {
  key: string;
  label: string;
  count: bigint;
  /** Absent if no expression selects these people, as for values that are not published. */
  people?: People;
  /** For people without a value. */
  muted?: boolean;
}

interface Props {
  /** The tag's display name. */
  tag: string;
  rows: ValueRow[];
  /** The number that shares refer to. */
  total: bigint;
  /** Rows before "show more". */
  limit?: number;
}

const PAGE_ROWS = 100;

export function ValueBars({ tag, rows, total, limit = 12 }: Props) {
  const [t, f] = [useT(), useFormat()];
  const [shown, setShown] = useState(limit);
  const largest = rows.reduce((most, { count }) => Math.max(most, Number(count)), 0);
  return (
    <div>
      <table className={classes.values} aria-label={t("column.distribution")}>
        <thead>
          <tr>
            <th scope="col" colSpan={2}>
              {t("value")}
            </th>
            <th scope="col">{t("people")}</th>
            <th scope="col">{t("share")}</th>
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, shown).map(({ key, label, count, people, muted }) => (
            <tr key={key} data-muted={muted || undefined}>
              <th scope="row">
                <div title={label}>{label}</div>
              </th>
              <td className={classes.valueBar}>
                <Bar share={Number(count) / largest} color={muted ? "var(--muted)" : undefined} />
              </td>
              <td>
                <PeopleCount
                  count={count}
                  people={people}
                  title={t("valueIs", { tag, value: label })}
                />
              </td>
              <td className={classes.share}>{f.share(count, total)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > shown && (
        <Button
          variant="subtle"
          size="compact-sm"
          mt={4}
          onClick={() => setShown(shown + PAGE_ROWS)}
        >
          {t("showAll", { count: Math.min(PAGE_ROWS, rows.length - shown) })}
        </Button>
      )}
    </div>
  );
}
