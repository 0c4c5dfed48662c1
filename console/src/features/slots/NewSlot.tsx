// A new slot, which starts with one offer, a hold-out, and the purchase as its goal.
import { LockKeyhole } from "lucide-react";
import { usePurchase } from "@/api/businessEvents";
import { paths } from "@/app/paths";
import { DEFAULT_HOLDOUT, DEFAULT_WINDOW } from "@/features/deliveries/spec";
import { Empty } from "@/ui/Empty";
import { Page } from "@/ui/Page";
import { useCanDefine } from "./queries";
import { SlotPage } from "./SlotPage";
import { useT } from "./texts";

export default function NewSlot() {
  const [t, canDefine, { purchase, isPending }] = [useT(), useCanDefine(), usePurchase()];
  if (!canDefine) {
    return (
      <Page title={t("new")} parent={{ label: t("title"), to: paths.slots() }} readPoint={false}>
        <Empty icon={LockKeyhole} title={t("readOnly.role")} />
      </Page>
    );
  }
  if (isPending) return null;
  const goal = purchase && { table: purchase.name, within: DEFAULT_WINDOW };
  return <SlotPage start={{ slot: "", offers: [{ name: "" }], holdout: DEFAULT_HOLDOUT, goal }} />;
}
