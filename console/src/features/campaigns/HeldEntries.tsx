// An unusual wave of entries, which the user admits or discards.
import { Button, Group, Text } from "@mantine/core";
import { useState } from "react";
import { write } from "@/api";
import {
  CampaignService,
  type HeldEntries as Held,
} from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { LedgerCount } from "@/features/deliveries/Outcomes";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Facts } from "@/ui/Facts";
import { Section } from "@/ui/Section";
import { useT } from "./texts";

const CAUSES = ["redefinition", "rollback", "undo", "volume", "bulk"] as const;

/** The number of people is fixed when the dialog opens, so that later ones are not decided on. */
interface Decision {
  action: "admit" | "discard";
  heldPeople: bigint;
}

export function HeldEntries({ name, held }: { name: string; held: Held }) {
  const [t, f] = [useT(), useFormat()];
  const [asked, setAsked] = useState<Decision>();
  const cause = CAUSES.find((each) => each === held.cause) ?? "volume";
  const ask = (action: Decision["action"]) => setAsked({ action, heldPeople: held.people });
  return (
    <Section
      title={t("held")}
      description={t(`held.${cause}`)}
      actions={
        <Group gap="xs">
          <Button variant="default" onClick={() => ask("discard")}>
            {t("action.discard")}
          </Button>
          <Button onClick={() => ask("admit")}>{t("action.admit")}</Button>
        </Group>
      }
    >
      <Facts
        items={[
          {
            label: t("held.people"),
            value: <LedgerCount count={held.people} expr={held.expr} title={t("held")} />,
          },
          { label: t("held.since"), value: f.time(held.sinceUnixUs) },
        ]}
      />
      {asked && (
        <ConfirmDialog
          opened
          danger={asked.action === "discard"}
          title={`${t(`action.${asked.action}`)} · ${t("held")}`}
          confirmLabel={t(`action.${asked.action}`)}
          onClose={() => setAsked(undefined)}
          onConfirm={() => write(CampaignService.method.controlCampaign, { name, ...asked })}
        >
          <Text>{t(`ask.${asked.action}`, { people: f.number(asked.heldPeople) })}</Text>
        </ConfirmDialog>
      )}
    </Section>
  );
}
