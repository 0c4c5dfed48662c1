// The people whom an erasure would erase, and the entries that it would skip.
import { List, Stack, Text } from "@mantine/core";
import type {
  PreviewErasureResponse,
  PreviewedPerson,
} from "@/api/gen/tagma/privacy/v1/privacy_service_pb";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Facts } from "@/ui/Facts";
import { keyOf, useT } from "./texts";

const SKIPPED_SHOWN = 10;

interface Props {
  /** The entries of the request. */
  people: readonly string[];
  preview: PreviewErasureResponse;
}

export function ErasurePreview({ people, preview }: Props) {
  const [t, f, messageText] = [useT(), useFormat(), useMessageText()];
  const skipped = preview.entries.filter(({ outcome }) => outcome !== "found");
  return (
    <Stack gap="xs">
      <Facts
        items={[
          { label: t("people"), value: f.number(preview.peopleCount) },
          { label: t("identifiers"), value: f.number(preview.identifierCount) },
          { label: t("deadLetters"), value: f.number(preview.deadLetters) },
        ]}
      />
      {preview.people.length > 0 && (
        <>
          <Text size="sm" c="dimmed">
            {t("preview.hint")}{" "}
            {preview.peopleCount > preview.people.length &&
              t("preview.some", { number: preview.people.length })}
          </Text>
          <DataTable<PreviewedPerson>
            label={t("erase.source")}
            rows={preview.people}
            rowKey={({ oneid }) => oneid}
            maxHeight={240}
            columns={[
              { key: "oneid", header: "OneID", cell: ({ oneid }) => String(oneid) },
              {
                key: "identifiers",
                header: t("identifiers"),
                cell: ({ identifiers }) => identifiers.map((one) => <div key={one}>{one}</div>),
              },
              {
                key: "merged",
                header: t("preview.merged"),
                align: "right",
                cell: ({ merged }) => f.number(merged),
              },
            ]}
          />
        </>
      )}
      {skipped.length > 0 && (
        <>
          <Text fw={600}>{t("preview.skipped", { number: f.number(skipped.length) })}</Text>
          <List size="sm">
            {skipped.slice(0, SKIPPED_SHOWN).map(({ position, outcome, ...entry }) => {
              const key = keyOf("outcome", outcome);
              const reason = messageText(entry.problem, entry.problemDetail) || (key && t(key));
              return (
                <List.Item key={position}>
                  {people[position]} · {reason}
                </List.Item>
              );
            })}
          </List>
        </>
      )}
    </Stack>
  );
}
