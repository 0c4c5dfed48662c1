// A list that was just uploaded: how many people it matches, and which entries were skipped.
import { Button, Stack, Text } from "@mantine/core";
import { useRead } from "@/api";
import type { WriteListResponse } from "@/api/gen/tagma/segment/v1/list_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { expressionOf, inList } from "@/api/people";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Facts } from "@/ui/Facts";
import { useT } from "./texts";

export function ListOutcome({ outcome, onDone }: { outcome: WriteListResponse; onDone(): void }) {
  const [t, f, messageText] = [useT(), useFormat(), useMessageText()];
  const { name = "", identifiers = 0n, oneids = 0n } = outcome.list ?? {};
  const expression = expressionOf({ tree: inList(name) });
  const matched = useRead(SegmentService.method.count, { expression }).data?.count;
  return (
    <Stack>
      <Text fw={600} role="status">
        {t("list.created", { name })}
      </Text>
      <Facts
        items={[
          { label: t("list.entries"), value: f.number(identifiers + oneids) },
          { label: t("list.matched"), value: f.number(matched) },
          outcome.rejected > 0n && { label: t("list.skipped"), value: f.number(outcome.rejected) },
        ]}
      />
      {outcome.rejected > 0n && (
        <DataTable
          label={t("list.skipped")}
          rows={outcome.rejectedSample}
          rowKey={(_, index) => index}
          maxHeight={212}
          columns={[
            { key: "entry", header: t("list.entry"), cell: ({ entry }) => entry },
            {
              key: "reason",
              header: t("reason"),
              cell: (row) => messageText(row.reason, row.reasonDetail),
            },
          ]}
        />
      )}
      {matched !== undefined && matched < identifiers && (
        <Text size="xs" c="dimmed">
          {t("list.later")}
        </Text>
      )}
      <Button ml="auto" onClick={onDone}>
        {t("list.done")}
      </Button>
    </Stack>
  );
}
