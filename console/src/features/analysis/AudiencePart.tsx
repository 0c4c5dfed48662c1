// The conditions that limit an analysis to some people, and the result if nobody meets them.
import { UserX } from "lucide-react";
import { ConditionEditor, type Group } from "@/conditions";
import { Empty } from "@/ui/Empty";
import { FormPart } from "./AnalysisPage";
import { useT } from "./texts";

export function AudiencePart({
  value,
  onChange,
}: {
  value: Group;
  onChange(audience: Group): void;
}) {
  const t = useT();
  return (
    <FormPart title={t("audience")} hint={value.items.length ? undefined : t("audience.hint")}>
      <ConditionEditor value={value} onChange={onChange} compact />
    </FormPart>
  );
}

export function EmptyAudience() {
  return <Empty icon={UserX} title={useT()("audience.empty")} />;
}
