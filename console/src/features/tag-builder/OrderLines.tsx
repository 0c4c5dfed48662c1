// How the rows of a table make up purchases: the order number and the condition for refunds.
import { Button, Checkbox, TextInput } from "@mantine/core";
import { useVocabulary } from "@/conditions/vocabulary";
import { EventColumn } from "./EventFields";
import { Field } from "./Field";
import type { OrderLines as Lines, TagForm } from "./form";
import { useT } from "./texts";

interface Props {
  form: TagForm;
  lines: Lines;
  /** Whether the order number changes the result. */
  hasOrders: boolean;
  /** The column with the amount, if one is chosen. */
  amount: string;
  onChange(lines: Lines): void;
}

export function OrderLines({ form, lines, hasOrders, amount, onChange }: Props) {
  const t = useT();
  // A business event defines both itself.
  if (useVocabulary().events.has(form.events.rows.table)) return null;
  return (
    <>
      {hasOrders && (
        <Field label={t("order")}>
          <Checkbox
            my={6}
            label={t("order.use")}
            checked={lines.order !== undefined}
            onChange={({ target }) => onChange({ order: target.checked ? "" : undefined })}
          />
          {lines.order !== undefined && (
            <EventColumn
              form={form}
              value={lines.order}
              onChange={(order) => onChange({ order })}
            />
          )}
        </Field>
      )}
      <Field label={t("refunds")}>
        <TextInput
          flex={1}
          aria-label={t("refunds")}
          placeholder={t("refunds.placeholder")}
          value={lines.refunds ?? ""}
          onChange={({ target }) => onChange({ refunds: target.value })}
        />
        {amount && (
          <Button variant="subtle" onClick={() => onChange({ refunds: `"${amount}" < 0` })}>
            {t("refunds.negative")}
          </Button>
        )}
      </Field>
    </>
  );
}
