// An order, a refund or another occurrence in a timeline, with its lines.
import { Badge, Group, Text, UnstyledButton } from "@mantine/core";
import { useState } from "react";
import { IS_ADJUSTMENT, useBusinessEvents } from "@/api/businessEvents";
import type {
  OccurrenceLine,
  PersonOccurrence,
} from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { money } from "@/features/business-events/metrics";
import { useFormat } from "@/i18n/format";
import classes from "./person.module.css";
import { valueIn } from "./rows";
import { useT } from "./texts";

function Status({ line: { status, statusClass, counted } }: { line: OccurrenceLine }) {
  const t = useT();
  if (counted) return status && <Badge color="gray">{status}</Badge>;
  const reason = t(statusClass === "unclassified" ? "order.unclassified" : "order.uncounted");
  return <Badge color="yellow">{[status, reason].filter(Boolean).join(" · ")}</Badge>;
}

export function OccurrenceSummary({ occurrence }: { occurrence: PersonOccurrence }) {
  const [t, f] = [useT(), useFormat()];
  const [detailed, setDetailed] = useState(false);
  const { businessEvent: name, key, isRefund, lines } = occurrence;
  const event = useBusinessEvents().data?.events.find((one) => one.name === name);
  const [first] = lines;
  const hasOneStatus = lines.every(({ status }) => status === first?.status);
  const total = ({ amount, refund }: { amount: string; refund: string }) =>
    isRefund ? refund && `−${money(f, refund)}` : amount && money(f, amount);
  const marker = event?.properties.includes(IS_ADJUSTMENT) ? undefined : IS_ADJUSTMENT;
  function itemOf({ properties }: OccurrenceLine) {
    if (valueIn(properties, marker) === "true") return t("order.adjustment");
    return valueIn(properties, event?.itemProperty) ?? valueIn(properties, event?.categoryProperty);
  }
  const details = ({ properties }: OccurrenceLine) =>
    properties
      .filter(({ column }) => column !== marker)
      .map(({ column, value }) => {
        const declared = event?.columns.find((one) => one.name === column);
        // An integer can be a code, which has no digit groups.
        const text = declared && declared.type !== "int" ? f.value(declared.type, value) : value;
        return `${f.name(declared ?? { name: column })} ${text}`;
      });
  return (
    <div className={classes.order} data-occurrence={key}>
      <div className={classes.orderLine}>
        <Group gap="0 8px">
          <strong>{isRefund ? t("order.refund") : f.name(event ?? { name })}</strong>
          {first && hasOneStatus && <Status line={first} />}
        </Group>
        <strong>{total(occurrence)}</strong>
      </div>
      {lines.map((line, index) => {
        const item = itemOf(line);
        const quantity = valueIn(line.properties, event?.quantityProperty);
        return (
          <div
            key={index}
            className={classes.orderLine}
            data-uncounted={!line.counted || undefined}
          >
            <div>
              <Group gap="0 8px">
                {item && (quantity ? `${item} × ${quantity}` : item)}
                {!hasOneStatus && <Status line={line} />}
                {!isRefund && line.counted && Number(line.refund) > 0 && (
                  <Badge color="red">
                    {t("order.refunded", { amount: money(f, line.refund) })}
                  </Badge>
                )}
              </Group>
              {(detailed || !item) && (
                <Text size="xs" c="dimmed">
                  {details(line).join(" · ")}
                </Text>
              )}
            </div>
            {(lines.length > 1 || !line.counted) && <span>{total(line)}</span>}
          </div>
        );
      })}
      <Group gap="xs" className={classes.age}>
        {key}
        {lines.some(itemOf) && (
          <UnstyledButton
            fz="xs"
            mih={24}
            c="var(--accent-text)"
            aria-expanded={detailed}
            onClick={() => setDetailed(!detailed)}
          >
            {t(detailed ? "order.less" : "order.more")}
          </UnstyledButton>
        )}
      </Group>
    </div>
  );
}
