// The name under which a table is shown.
import { useTables } from "@/api/catalog";
import { useFormat } from "@/i18n/format";

/** Returns a table's display name, or the given name if the table is unknown or has none. */
export function useTableName(): (name: string) => string {
  const [f, tables] = [useFormat(), useTables().data?.tables];
  return (name) => f.name(tables?.find((table) => table.name === name) ?? { name });
}
