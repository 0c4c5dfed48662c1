// What one person sees in a slot, and why.
import { Stack, Text } from "@mantine/core";
import type { SlotExplanation } from "@/api/gen/tagma/slot/v1/slot_service_pb";
import { useAdvanced } from "@/app/advanced";
import { ContentView } from "@/features/deliveries/MessageView";
import { useFormat } from "@/i18n/format";
import { Facts } from "@/ui/Facts";
import { titleOf } from "./draft";
import classes from "./Slots.module.css";
import { useCodeText, useT } from "./texts";

interface Props {
  of: SlotExplanation;
  /** Shows the reason for each offer without a click. */
  open?: boolean;
}

export function Explanation({ of: { decision, reason, offers, probability }, open }: Props) {
  const t = useT();
  const f = useFormat();
  const codeText = useCodeText();
  const advanced = useAdvanced();
  const shown = offers.find(({ name }) => name === decision?.offer);
  const content = decision?.content ?? {};
  const reasons = offers.map((offer, index) => ({
    // Two offers can have the same title.
    label: `${index + 1}. ${titleOf(offer)}`,
    value: codeText("status", offer.status === "chosen" && !shown ? "withheld" : offer.status),
  }));
  return (
    <Stack gap="xs" data-offer={decision?.offer} style={{ overflowWrap: "anywhere" }}>
      <Text fw={600}>{shown ? titleOf(shown) : codeText("reason", reason)}</Text>
      <ContentView content={content} rendered />
      {Object.keys(content).length === 0 && <Text c="dimmed">{t("content.none")}</Text>}
      {offers.length > 0 && (
        <details className={classes.why} open={open}>
          <summary>{t("why")}</summary>
          <Facts
            items={[
              ...reasons,
              advanced &&
                probability > 0 && { label: t("probability"), value: f.percent(probability) },
            ]}
          />
        </details>
      )}
    </Stack>
  );
}
