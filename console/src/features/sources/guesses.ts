// What the headers and values of a file suggest: who its rows are about, and what each row is.

export interface FileColumn {
  name: string;
  header: string;
  type: string;
  samples: string[];
  /** The number of values in the first rows of the file, and of different ones among them. */
  values: number;
  distinct: number;
  /** Alone or with another column, it identifies the rows of the file. */
  isKey?: boolean;
  /** The server proposes it as sensitive. */
  looksSensitive?: boolean;
  /** The file is a product catalogue, and this column identifies a product. */
  isCatalogueKey?: boolean;
}

const RECORD =
  /单号|单据|订单|流水|交易|小票|预约|order|transaction|invoice|receipt|booking|appointment|visit|ticket|payment|sale/;
const PROFILE =
  /姓名|昵称|性别|生日|出生|年龄|等级|级别|积分|注册|入会|开卡|办卡|(^|(first|last|full|customer|member)_?)name$|gender|^sex$|birth|^dob$|^age$|tier|level|points|regist|sign_?up|joined/;
const BIRTHDAY = /生日|出生|birth|^dob$/;
/** Dates that describe a customer, and do not say when a row happened. */
const CUSTOMER_DATE =
  /注册|入会|开卡|办卡|建档|加入|关注|纪念|最近|最后|上次|首次|到期|有效期|更新|修改|regist|sign_?up|signed|join|since|anniversary|last|first|expir|updated|modified/;
const CREATED = /创建|created/;
const PURCHASE_DATE = /下单|支付|付款|成交|交易|消费|购买|订单|到店|order|paid|purchase|visit/;

/** Customer lists have a few duplicates, so a customer repeats only below this share. */
const UNIQUE_SHARE = 0.9;

export const isDate = ({ type }: { type: string }) => type === "date" || type === "timestamp";
export const isBirthday = (column: { name: string; type: string }) =>
  isDate(column) && BIRTHDAY.test(column.name);

/** Whether a column is part of a key that later exports share. Each may count its rows from 1. */
export const isLastingKey = ({ isKey, name, samples }: FileColumn) =>
  Boolean(isKey) && (RECORD.test(name) || samples.some((value, row) => value !== `${row + 1}`));

/** Whether customers have several rows, judged by the identifier that most rows have. */
export function customersRepeat(identifiers: readonly FileColumn[]): boolean {
  const [fullest] = identifiers.toSorted((a, b) => b.values - a.values || b.distinct - a.distinct);
  return fullest !== undefined && fullest.distinct < fullest.values * UNIQUE_SHARE;
}

/** The dates at which a row can have happened, the likeliest first. */
function activityDates(columns: readonly FileColumn[]): FileColumn[] {
  const dates = columns.filter((one) => isDate(one) && !isBirthday(one));
  const rank = ({ name }: FileColumn) => Number(!PURCHASE_DATE.test(name));
  return dates.filter(({ name }) => !CUSTOMER_DATE.test(name)).sort((a, b) => rank(a) - rank(b));
}

/** The time of an order or event. Of several candidates, one that is often empty is skipped. */
export function guessTime(columns: readonly FileColumn[]): FileColumn | undefined {
  const dates = activityDates(columns);
  const fullest = Math.max(...dates.map(({ values }) => values));
  const found = dates.find(({ values }) => values === fullest);
  return found ?? columns.find((one) => isDate(one) && !isBirthday(one));
}

/** Whether each row describes a customer. `columns` are those that are not identifiers. */
export function isPerCustomer(
  columns: readonly FileColumn[],
  identifiers: readonly FileColumn[],
): boolean {
  if (columns.some(({ isKey, name }) => isKey && RECORD.test(name))) return false;
  const traits = columns.filter(({ name }) => PROFILE.test(name)).length;
  const dates = activityDates(columns);
  if (customersRepeat(identifiers)) {
    return traits > 0 && dates.length === 0 && !columns.some(({ isKey }) => isKey);
  }
  // In a short export of visits, too, every customer appears once.
  const needed = ({ name }: FileColumn) =>
    CREATED.test(name) ? 1 : PURCHASE_DATE.test(name) ? Number.POSITIVE_INFINITY : 3;
  return dates.every((date) => traits >= needed(date));
}

const EXPORT_DATE =
  /(?<![a-z\d])(19|20)\d\d[-_.年]?(1[0-2]|0?[1-9])([-_.月]?(3[01]|[12]\d|0?[1-9]))?[日月]?([-_ T]?\d{4}(\d\d)?)?(?![a-z\d])/gi;

/** The name of a file without the date and the copy number that differ between its exports. */
export function withoutExportDate(file: string): string {
  const stem = file.replace(/(\.[a-z]\w{0,6}){1,2}$/i, "");
  const plain = stem.replace(EXPORT_DATE, " ").replace(/[(（]\d+[)）]\s*$/, "");
  return /\p{L}/u.test(plain) ? `${plain}.csv` : file;
}
