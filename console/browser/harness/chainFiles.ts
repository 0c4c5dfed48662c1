// The two weekly exports of the chain in `chainRecords.ts`, with the habits of its systems.
import { type Booking, DAY_MS, type Records, recordsBefore } from "./chainRecords";
import { gb18030, workbook } from "./shopFiles";

type Row = Record<string, string | number | Date>;

const dayText = (day: Date | number) => new Date(day).toISOString().slice(0, 10);
const cellsOf = (rows: Row[]) => [Object.keys(rows[0] ?? {}), ...rows.map(Object.values)];

/** The rows from `start` on, in the order of their times. */
const since = <R extends Row>(start: number, rows: R[], time: keyof R) =>
  rows
    .filter((row) => Number(row[time]) >= start)
    .sort((a, b) => Number(a[time]) - Number(b[time]));

/** A title and the dates are above the header row, and a total is below the rows. */
function report(title: string, dates: string, rows: Row[], summed: string): Buffer {
  const total = rows.reduce((sum, row) => sum + Number(row[summed]), 0);
  const [, ...columns] = Object.keys(rows[0] ?? {});
  const footer = ["合计", ...columns.map((column) => (column === summed ? total : ""))];
  return workbook(title, [[title], [`统计日期：${dates}`], ...cellsOf(rows), footer]);
}

function bookingsCsv(bookings: Booking[]): Buffer {
  const text = (cell: unknown) =>
    cell instanceof Date
      ? cell.toISOString().slice(0, 16).replace("T", " ").replaceAll("-", "/")
      : cell;
  const lines = cellsOf(bookings).map((cells) => `${cells.map(text).join(",")}\r\n`);
  return gb18030(lines.join(""));
}

/**
 * The export of week 0 ends eight days before `today`. That of week 1 ends yesterday, repeats a
 * week of the earlier one, and has no WeCom contacts. `records` is all that is known by then.
 */
export function chainExport(week: 0 | 1, today: Date) {
  const end = +today - (week === 0 ? 7 : 0) * DAY_MS;
  const records: Records = recordsBefore(new Date(end), today);
  const start = week === 0 ? Number(records.members[0]?.建档日期) : end - 14 * DAY_MS;
  const last = dayText(end - DAY_MS);
  const dates = `${dayText(start)} 至 ${last}`;
  const file = (name: string, buffer: Buffer, extension = "xlsx") => ({
    name: `${name}_${last.replaceAll("-", "")}.${extension}`,
    mimeType: "application/octet-stream",
    buffer,
  });
  const till = since(start, records.till, "收费时间");
  const treatments = since(start, records.treatments, "划扣时间");
  const files = [
    file("客户档案", workbook("客户档案", cellsOf(records.members))),
    file("收银明细", report("收银明细表", dates, till, "实收金额")),
    file("划扣记录", report("划扣明细表", dates, treatments, "划扣金额")),
    file("剩余疗程", workbook("剩余疗程", cellsOf(records.cards))),
    file("小程序预约", bookingsCsv(since(start, records.bookings, "预约时间")), "csv"),
  ];
  if (week === 0) files.push(file("企微客户", workbook("企微客户", cellsOf(records.contacts))));
  return { files, records };
}
