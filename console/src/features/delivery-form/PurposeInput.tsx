// Chooses what a send, a sync, a task or an export is for, which decides who is omitted.
import { Select } from "@mantine/core";
import { useSession } from "@/api/session";
import { PURPOSES, type Purpose } from "@/features/deliveries/spec";
import { useT } from "./texts";

interface Props {
  /** A send is marketing by default. The others can lack a purpose. */
  of: "send" | "sync" | "task" | "export";
  value: Purpose | undefined;
  onChange(purpose: Purpose | undefined): void;
}

export function PurposeInput({ of, value, onChange }: Props) {
  const t = useT();
  const mayChooseAny = useSession().can("send_service");
  const isList = of === "sync" || of === "export";
  const note = () => {
    if (value) return value === "operations" && isList ? "list" : value;
    return of === "send" ? "marketing" : (`none.${of}` as const);
  };
  return (
    <Select
      label={t("purpose")}
      description={t(`purpose.note.${note()}`)}
      inputWrapperOrder={["label", "input", "description"]}
      placeholder={t("purpose.none")}
      styles={{ wrapper: { maxWidth: 326, marginBottom: 4 } }}
      allowDeselect={false}
      data={PURPOSES.map((one) => ({
        value: one,
        label: t(`purpose.${one}`),
        disabled: one !== "marketing" && !mayChooseAny,
      }))}
      value={value ?? (of === "send" ? "marketing" : null)}
      onChange={(chosen) => onChange(PURPOSES.find((one) => one === chosen))}
    />
  );
}
