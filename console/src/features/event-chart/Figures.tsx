// The numbers of an event analysis: its total, and its tables. Each number opens its people.
import { Group, Text } from "@mantine/core";
import { TrendingDown, TrendingUp } from "lucide-react";
import type { EventSeries } from "@/api/gen/tagma/insight/v1/event_analysis_service_pb";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { PeopleCount } from "@/ui/PeopleCount";
import { isAdditive } from "./query";
import { useT } from "./texts";
import { addsUp, type Cell, cellOf, type Events, type Names, peopleOf } from "./useEvents";
import { changeOf, guestShare, numberOf } from "./values";

export interface FigureProps {
  events: Events;
  names: Names;
}

export function Value({ events, names, cell }: FigureProps & { cell: Cell }) {
  const { point } = cell;
  const unit = events.settings.measure === "people" ? "people" : "rows";
  const count = unit === "people" ? numberOf(point) : point?.rows;
  const people = peopleOf(cell);
  if (!people) return names.value(point);
  return (
    <PeopleCount count={count} unit={unit} people={people} title={names.people(cell)}>
      {names.value(point)}
    </PeopleCount>
  );
}

/** The part of the total that belongs to no person. */
function Guests({ events: { guests, all, metrics, settings }, names }: FigureProps) {
  const t = useT();
  const f = useFormat();
  const point = guests?.current?.total;
  if (!numberOf(point)) return null;
  const value = names.value(point);
  const share = isAdditive(settings, metrics[0])
    ? guestShare(point, all.current?.total)
    : undefined;
  return (
    <Text component="div" size="xs" c="dimmed" data-testid="event-guests">
      {share ? t("guests.share", { value, share: f.percent(share) }) : t("guests", { value })}
    </Text>
  );
}

export function Total(props: FigureProps) {
  const [t, { events, names }] = [useT(), props];
  const current = cellOf(events, events.all, "current");
  const previous = cellOf(events, events.all, "previous");
  const { coverage } = events;
  const format = events.metrics[0]?.format;
  const change = coverage?.comparable ? changeOf(current.point, previous.point, format) : undefined;
  const Arrow = change && change < 0 ? TrendingDown : TrendingUp;
  return (
    <Group gap="0 12px" align="baseline">
      <Text
        component="div"
        fz={24}
        fw={600}
        lh="32px"
        data-testid="event-total"
        data-metric={events.metrics[0]?.name}
      >
        <Value {...props} cell={current} />
      </Text>
      {change !== undefined && (
        <Text component="div" fw={500}>
          {change !== 0 && <Arrow size={14} style={{ verticalAlign: -2, marginRight: 4 }} />}
          {names.change(change, format)}
        </Text>
      )}
      <Text component="div" size="xs" c="dimmed" title={names.days(previous.period)}>
        {previous.period
          ? t.rich(coverage?.shortened ? "total.sameSpan" : "total.compared", {
              days: names.days(current.period),
              value: <Value {...props} cell={previous} />,
            })
          : names.days(current.period)}
      </Text>
      <Guests {...props} />
    </Group>
  );
}

/** Says where the data ends or begins, if that affects the comparison. */
export function useCoverageNote({ coverage }: Events): string | undefined {
  const t = useT();
  const f = useFormat();
  if (!coverage) return undefined;
  const { from, to, lastUnixUs } = coverage;
  if (!coverage.comparable) return t("note.incomparable", { from, to });
  const time = lastUnixUs === undefined ? to : f.time(lastUnixUs);
  return coverage.shortened ? t("note.shortened", { time }) : undefined;
}

/** The columns for the value of a row, and for its previous value if there is one. */
function useValueColumns<Row>(
  props: FigureProps,
  cell: (row: Row, which: "current" | "previous") => Cell,
): Column<Row>[] {
  const [t, { events, names }] = [useT(), props];
  const format = events.metrics[0]?.format;
  const change = (row: Row) =>
    events.coverage?.comparable
      ? changeOf(cell(row, "current").point, cell(row, "previous").point, format)
      : undefined;
  const value = (which: "current" | "previous", header: string): Column<Row> => ({
    key: which,
    header,
    align: "right",
    cell: (row) => <Value {...props} cell={cell(row, which)} />,
    sortBy: (row) => numberOf(cell(row, which).point),
  });
  if (!events.previousRange) return [value("current", names.measure)];
  return [
    value("current", names.measure),
    value("previous", t("previous")),
    {
      key: "change",
      header: t("change"),
      align: "right",
      cell: (row) => names.change(change(row), format),
      sortBy: change,
    },
  ];
}

/** One row per period, the latest first. */
export function PeriodTable(props: FigureProps) {
  const [t, { events, names }] = [useT(), props];
  const values = useValueColumns(props, (index: number, which) =>
    cellOf(events, events.all, which, index),
  );
  const { periods } = events.range;
  const name = (index: number) => periods[index] && names.period(periods[index]);
  const compared = (index: number) => (
    <Text span c="dimmed">
      {names.days(events.previousRange?.periods[index])}
    </Text>
  );
  if (events.previousRange) {
    values.splice(1, 0, { key: "compared", header: t("compared"), align: "right", cell: compared });
  }
  return (
    <DataTable
      label={t("details")}
      rows={[...periods.keys()].reverse()}
      rowKey={(index) => index}
      maxHeight={480}
      columns={[{ key: "period", header: t("date"), cell: name }, ...values]}
    />
  );
}

/** One row per series, with its total. */
export function GroupTable(props: FigureProps) {
  const [t, f, { events, names }] = [useT(), useFormat(), props];
  const values = useValueColumns(props, (series: EventSeries, which) =>
    cellOf(events, series, which),
  );
  const total = (series: EventSeries) => numberOf(series.current?.total);
  const share: Column<EventSeries> = {
    key: "share",
    header: t("share"),
    align: "right",
    cell: (series) => f.share(total(series), total(events.all)),
  };
  if (addsUp(events) || events.settings.measure === "people") values.splice(1, 0, share);
  return (
    <DataTable
      label={t("groups", { name: names.split })}
      rows={[...names.groups, events.all]}
      rowKey={({ kind, value }) => `${kind} ${value}`}
      columns={[{ key: "group", header: names.split, cell: names.series }, ...values]}
    />
  );
}
