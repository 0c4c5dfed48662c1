// Numbers that name something instead of measuring it. They get no thousands separators.
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";

const CODE_NAMES = [
  /(号|号码|编码|代码|条码|条形码|邮编|手机|电话|年份|年度|出生年|^年)$/,
  /(^|[_ \p{sc=Han}])(id|no|number|code|sku|barcode|zip|postcode|phone|mobile)$/u,
  /^((birth|join|signup|registration|model|fiscal)[_ ])?year([_ ]of[_ ]birth)?$/,
];

interface Named {
  name: string;
  display?: Record<string, string>;
  displayName?: string;
}

/** All names of a tag or column in lower case, without a unit in parentheses. */
export function namesOf({ name, display = {}, displayName = "" }: Named): string[] {
  return [name, displayName, ...Object.values(display)]
    .map((text) => text.toLowerCase().replace(/\s*[（(].*$|[_.]+$/, ""))
    .filter(Boolean);
}

/** Whether it is named like an order number, an ID or a year. */
export const isNamedLikeCode = (named: Named) =>
  namesOf(named).some((name) => CODE_NAMES.some((pattern) => pattern.test(name)));

export const isWhole = (type: string) => /^(int|decimal\(\d+, ?0\))$/.test(type);

export function isCodeColumn(table: Table | undefined, name: string): boolean {
  const column = table?.columns.find((each) => each.name === name);
  if (column && /^(float|decimal)/.test(column.type) && !isWhole(column.type)) return false;
  return Boolean(
    table?.key.includes(name) ||
      table?.identifiers.some((each) => each.column === name) ||
      isNamedLikeCode(column ?? { name }),
  );
}
