// A table with a sticky header and sorting. Of a long table, only the visible rows are rendered.
// On a phone, each row of a wide table is a card.
import { useMediaQuery } from "@mantine/hooks";
import { useVirtualizer } from "@tanstack/react-virtual";
import { ArrowDown, ArrowUp } from "lucide-react";
import { type MouseEvent, type ReactNode, useCallback, useMemo, useRef, useState } from "react";
import { localeOf, useLanguage } from "@/i18n";
import classes from "./DataTable.module.css";

type SortKey = string | number | bigint | undefined;

export interface Column<R> {
  key: string;
  header: ReactNode;
  cell(row: R): ReactNode;
  align?: "left" | "right";
  width?: number | string;
  /** Makes the column sortable. Rows without a key come last. */
  sortBy?(row: R): SortKey;
}

interface Props<R> {
  label: string;
  rows: readonly R[];
  columns: readonly Column<R>[];
  rowKey(row: R, index: number): string | number | bigint;
  onRowClick?(row: R): void;
  empty?: ReactNode;
  maxHeight?: number | string;
  rowHeight?: number;
  /** Keeps the columns on a phone, for values that are compared down a column. */
  grid?: boolean;
}

interface Sort {
  key: string;
  descending: boolean;
}

const VIRTUAL_ABOVE_ROWS = 100;
const PHONE = "(max-width: 767px)";
const PHONE_COLUMNS_MAX = 3;
/** An estimate, until a card has been measured. */
const CARD_HEIGHT = 140;

function sorted<R>(
  rows: readonly R[],
  by: (row: R) => SortKey,
  descending: boolean,
  locale: string,
): R[] {
  const collator = new Intl.Collator(locale, { numeric: true });
  return rows.toSorted((left, right) => {
    const [a, b] = [by(left), by(right)];
    if (a === undefined || b === undefined)
      return Number(a === undefined) - Number(b === undefined);
    const order =
      typeof a === "string" && typeof b === "string"
        ? collator.compare(a, b)
        : Number(a > b) - Number(a < b);
    return descending ? -order : order;
  });
}

function Header<R>({
  column,
  sort,
  onSort,
}: {
  column: Column<R>;
  sort?: Sort;
  onSort(sort?: Sort): void;
}) {
  const { key, header, align, width, sortBy } = column;
  const active = sort?.key === key ? sort : undefined;
  // Numbers start with the largest; the third click restores the original order.
  const first = align === "right";
  const next = !active
    ? { key, descending: first }
    : active.descending === first
      ? { key, descending: !first }
      : undefined;
  const Arrow = active?.descending ? ArrowDown : ArrowUp;
  if (!header) return <td style={{ width }} />;
  return (
    <th
      scope="col"
      data-align={align}
      style={{ width }}
      aria-sort={active && (active.descending ? "descending" : "ascending")}
    >
      {sortBy ? (
        <button type="button" className={classes.sort} onClick={() => onSort(next)}>
          {header}
          {active && <Arrow size={12} />}
        </button>
      ) : (
        header
      )}
    </th>
  );
}

export function DataTable<R>({
  label,
  rows,
  columns,
  rowKey,
  onRowClick,
  empty,
  maxHeight,
  rowHeight = 36,
  grid,
}: Props<R>) {
  const locale = localeOf(useLanguage());
  const [sort, setSort] = useState<Sort>();
  const sortBy = columns.find((column) => column.key === sort?.key)?.sortBy;
  const ordered = useMemo(
    () => (sort && sortBy ? sorted(rows, sortBy, sort.descending, locale) : rows),
    [rows, sort, sortBy, locale],
  );
  const scroller = useRef<HTMLElement>(null);
  const virtual = maxHeight !== undefined && rows.length > VIRTUAL_ABOVE_ROWS;
  const isPhone = useMediaQuery(PHONE, false, { getInitialValueInEffect: false });
  // A card can only repeat a header that is text.
  const hasLabels = columns.every(({ header }) => !header || typeof header === "string");
  const cards = isPhone && !grid && hasLabels && columns.length > PHONE_COLUMNS_MAX;
  const title = columns.find(({ header }) => header);
  const virtualizer = useVirtualizer({
    count: virtual ? rows.length : 0,
    getScrollElement: () => scroller.current,
    estimateSize: () => (cards ? CARD_HEIGHT : rowHeight),
    // A new function discards the heights of the other layout.
    getItemKey: useCallback((index: number) => `${cards} ${index}`, [cards]),
    overscan: 10,
  });
  const items = virtualizer.getVirtualItems();
  const start = virtual ? (items[0]?.index ?? 0) : 0;
  const end = virtual ? start + items.length : rows.length;

  function click(event: MouseEvent, row: R) {
    const target = event.target as Element;
    // React also delivers the clicks of a cell's menus, which are outside the row.
    const own = event.currentTarget.contains(target) && !target.closest("a, button, input, label");
    if (own && !getSelection()?.toString()) onRowClick?.(row);
  }
  const spacer = (height: number) => height > 0 && <tr aria-hidden style={{ height }} />;

  if (rows.length === 0 && empty) return empty;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <section ref={scroller} className={classes.scroller} style={{ maxHeight }} tabIndex={0}>
      <table
        className={classes.table}
        aria-label={label}
        aria-rowcount={virtual ? rows.length + 1 : undefined}
        data-fixed={(virtual && !cards) || undefined}
        data-cards={cards || undefined}
      >
        <thead>
          <tr>
            {columns.map((column) => (
              <Header
                key={column.key}
                column={cards ? { ...column, width: undefined } : column}
                sort={sort}
                onSort={setSort}
              />
            ))}
          </tr>
        </thead>
        <tbody>
          {spacer(items[0]?.start ?? 0)}
          {ordered.slice(start, end).map((row, offset) => (
            <tr
              key={rowKey(row, start + offset)}
              ref={cards && virtual ? virtualizer.measureElement : undefined}
              data-index={start + offset}
              style={cards ? undefined : { height: rowHeight }}
              aria-rowindex={virtual ? start + offset + 2 : undefined}
              data-clickable={onRowClick && true}
              onClick={onRowClick && ((event) => click(event, row))}
            >
              {columns.map((column) => (
                <td
                  key={column.key}
                  data-align={column.align}
                  data-title={column === title || undefined}
                  data-label={
                    cards && column !== title && column.header ? column.header : undefined
                  }
                >
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
          {spacer(virtualizer.getTotalSize() - (items.at(-1)?.end ?? 0))}
        </tbody>
      </table>
    </section>
  );
}
