// The commonest values of the purchase's category and product, for the picker's search.
import { call, useLoad } from "@/api";
import { usePurchase } from "@/api/businessEvents";
import type { Column, Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { useVocabulary } from "../vocabulary";

const VALUES_MAX = 100;

export interface PropertyValue {
  table: Table;
  column: Column;
  value: string;
  people: bigint;
}

export function usePropertyValues(enabled: boolean) {
  const { purchase } = usePurchase();
  const table = useVocabulary().tables.get(purchase?.name ?? "");
  const names = [purchase?.categoryProperty, purchase?.itemProperty];
  const columns = names.flatMap((name) => table?.columns.find((one) => one.name === name) ?? []);
  return useLoad(
    ["property values", table?.name, columns.map(({ name }) => name)],
    async ({ at, signal }) => {
      const found: PropertyValue[] = [];
      if (!table) return found;
      // One at a time, so that counts do not queue behind these scans.
      for (const column of columns) {
        const source = { case: "column", value: { table: table.name, name: column.name } } as const;
        const request = { source, limit: VALUES_MAX, at };
        const { values } = await call(InsightService.method.suggestValues, request, { signal });
        found.push(...values.map(({ value, people }) => ({ table, column, value, people })));
      }
      return found;
    },
    { enabled },
  );
}
