// Where a channel takes each person's address from.
import { Select } from "@mantine/core";
import { useIdentifierTypes, useTables, useTags } from "@/api/catalog";
import type { ChannelKind } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { useFormat } from "@/i18n/format";
import type { ChannelDocument } from "./document";
import { useT } from "./texts";

const ADDRESS_TYPES = ["any", "phone", "email", "service_id", "wecom_contact", "staff"] as const;

/** The label of each identifier, column and tag that can hold an address, by its key. */
export function useAddressLabels(): Map<string, string> {
  const [t, f, tables, tags] = [useT(), useFormat(), useTables(), useTags()];
  const types = useIdentifierTypes().data?.types ?? [];
  const isDigest = (type: string) =>
    types.some(({ name, normalize }) => name === type && ["md5", "sha256"].includes(normalize));
  const labels = new Map<string, string>();
  for (const table of tables.data?.tables.filter(({ identifiers }) => identifiers.length) ?? []) {
    const identifiers = table.identifiers.map((one) => ({ ...one, name: one.column }));
    for (const column of [...identifiers, ...table.columns])
      labels.set(`${table.name}.${column.name}`, `${f.name(column)} · ${f.name(table)}`);
    for (const { type, column } of table.identifiers)
      if (isDigest(type)) labels.delete(`${table.name}.${column}`);
  }
  for (const tag of tags.data?.tags ?? []) labels.set(tag.name, `${f.name(tag)} · ${t("tag")}`);
  return labels;
}

interface Props {
  document: ChannelDocument;
  set(part: Partial<ChannelDocument>): void;
  kind: ChannelKind;
  checked: boolean;
}

export function AddressFields({ document, set, kind, checked }: Props) {
  const [t, labels] = [useT(), useAddressLabels()];
  const type = ADDRESS_TYPES.find((each) => each === kind.addressType) ?? "service_id";
  const shared = (key: "address" | "staff") => ({
    label: t(key),
    searchable: true,
    clearable: true,
    clearButtonProps: { "aria-label": t("address.clear") },
    data: [...new Set([...labels.keys(), document[key] ?? []].flat())].map((value) => ({
      value,
      label: labels.get(value) ?? value,
    })),
    limit: 100,
    value: document[key] ?? null,
    onChange: (value: string | null) => set({ [key]: value ?? undefined }),
  });
  return (
    <>
      <Select
        {...shared("address")}
        description={t("address.note", { what: t(`address.${type}`) })}
        withAsterisk={kind.requiresAddress}
        placeholder={kind.requiresAddress ? undefined : "OneID"}
        error={checked && kind.requiresAddress && !document.address && t("required")}
      />
      {type === "wecom_contact" && <Select {...shared("staff")} description={t("staff.note")} />}
    </>
  );
}
