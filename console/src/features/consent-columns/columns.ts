// Consent columns, and their names for people.
import { useRpc } from "@/api";
import { useTables } from "@/api/catalog";
import { DeliveryPolicyService } from "@/api/gen/tagma/delivery/v1/delivery_policy_service_pb";
import { useFormat } from "@/i18n/format";

export interface ColumnName {
  table: string;
  column: string;
}

export const MEDIA = ["all", "email", "sms", "call", "wechat", "push"] as const;
export const STATES = ["bound", "unbound", "ignored"] as const;

export const mediumKey = (name: string) =>
  `medium.${MEDIA.find((one) => one === name) ?? "all"}` as const;

export const useConsentColumns = (request: Partial<ColumnName> & { unboundOnly?: boolean }) =>
  useRpc(DeliveryPolicyService.method.listConsentColumns, request);

export function useColumnTitle() {
  const f = useFormat();
  const tables = useTables().data?.tables;
  return ({ table, column }: ColumnName) => {
    const owner = tables?.find(({ name }) => name === table);
    const found = owner?.columns.find(({ name }) => name === column);
    return `${f.name(owner ?? { name: table })} · ${f.name(found ?? { name: column })}`;
  };
}
