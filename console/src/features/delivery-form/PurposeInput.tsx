// Chooses what a send, a sync, a task or an export is for, which decides who is omitted.
import { Select } from "@mantine/core";
import { useSession } from "@/api/session";
import { PURPOSES, type Purpose } from "@/features/deliveries/spec";
import { useT } from "./texts";

interface Props {
  /** The default of a send or a sync is marketing. That of the others depends on their content. */
  of: "send" | "sync" | "task" | "export";
  value: Purpose | undefined;
  onChange(purpose: Purpose | undefined): void;
}

export function PurposeInput({ of, value, onChange }: Props) {
  const t = useT();
  const mayChooseAny = useSession().can("send_service");
  const isList = of === "sync" || of === "export";
  const isMarketing = of === "send" || of === "sync";
  const note = () => {
    if (value) return value === "operations" && isList ? "list" : value;
    return isMarketing ? "marketing" : (`none.${of}` as const);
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
      value={value ?? (isMarketing ? "marketing" : null)}
      onChange={(chosen) => onChange(PURPOSES.find((one) => one === chosen))}
    />
  );
}
