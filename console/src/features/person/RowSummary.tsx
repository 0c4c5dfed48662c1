// The event and the values of one row.
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { PersonRow } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { useFormat } from "@/i18n/format";
import classes from "./person.module.css";
import { rowEvent, rowFields } from "./rows";

interface Props {
  row: PersonRow;
  table: Table | undefined;
  /** Names the table, where rows of several tables are mixed. */
  tableLabel?: string;
}

export function RowSummary({ row, table, tableLabel }: Props) {
  const f = useFormat();
  const event = rowEvent(row, table, f);
  const title = event ?? tableLabel;
  return (
    <div className={classes.row}>
      {title !== undefined && (
        <div className={tableLabel ? classes.rowTitle : undefined}>
          <strong>{title}</strong>
          {event !== undefined && tableLabel && <span className={classes.age}>{tableLabel}</span>}
        </div>
      )}
      {rowFields(row, table, f).map(({ column, label, text }) => (
        <span key={column}>
          <span className={classes.label}>{label}</span>
          {text}
        </span>
      ))}
    </div>
  );
}
