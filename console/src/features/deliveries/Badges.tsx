// The status of a delivery, the mark of simulated results, and a warning.
import { Badge } from "@mantine/core";
import type { Delivery } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";

import { Warnings } from "@/ui/Warnings";
import { statusOf } from "./status";
import { useT } from "./texts";
import { useWords } from "./words";

export function StatusBadge({ delivery }: { delivery: Delivery }) {
  const { name, color } = statusOf(delivery);
  return <Badge color={color}>{useWords().name("state", name)}</Badge>;
}

export function Simulated({ if: simulated }: { if: boolean }) {
  const t = useT();
  if (!simulated) return null;
  return (
    <Badge color="gray" variant="outline" title={t("simulated.note")}>
      {t("simulated")}
    </Badge>
  );
}

/** A warning that is already in the user's language. */
export function Problem({ text }: { text: string | false | undefined }) {
  return <Warnings of={{ warnings: text ? [text] : [] }} />;
}
