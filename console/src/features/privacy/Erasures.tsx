// The list of erasures with their deadlines, and the state of the purge.
import { Anchor, Button, Group, Stack, Text } from "@mantine/core";
import { UserRoundX } from "lucide-react";
import { useState } from "react";
import { useRpc, write } from "@/api";
import {
  type Erasure,
  PrivacyService,
  type PurgeStatus,
} from "@/api/gen/tagma/privacy/v1/privacy_service_pb";
import { Link, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { pollInterval, Receipt, StateBadge } from "./Receipt";
import { keyOf, useT } from "./texts";

export function Erasures() {
  const [t, f] = [useT(), useFormat()];
  const [cursors, setCursors] = useState<string[]>([]);
  const [opened, setOpened] = useFragment("erasure");
  const query = useRpc(
    PrivacyService.method.listErasures,
    { after: cursors.at(-1) },
    { refetchInterval: ({ state }) => pollInterval(state.data?.purge) },
  );
  return (
    <>
      <Loaded query={query}>
        {({ erasures, next, purge }) => (
          <Stack>
            {purge && <Purge status={purge} />}
            <Section flush>
              <DataTable<Erasure>
                label={t("tab.erasures")}
                rows={erasures}
                rowKey={({ id }) => id}
                empty={<Empty icon={UserRoundX} title={t("empty")} description={t("empty.hint")} />}
                columns={[
                  {
                    key: "id",
                    header: t("id"),
                    cell: ({ id }) => (
                      <Anchor component={Link} to={paths.privacy(id)}>
                        {id}
                      </Anchor>
                    ),
                  },
                  { key: "reference", header: t("reference"), cell: (row) => row.reference },
                  { key: "state", header: t("state"), cell: (row) => <StateBadge erasure={row} /> },
                  {
                    key: "people",
                    header: t("people"),
                    align: "right",
                    cell: (row) => f.number(row.people),
                  },
                  {
                    key: "requested",
                    header: t("requested"),
                    cell: (row) => f.time(row.requestedUnixUs),
                  },
                  {
                    key: "deadline",
                    header: t("deadline"),
                    cell: (row) => f.time(row.deadlineUnixUs),
                  },
                ]}
              />
            </Section>
            {(next || cursors.length > 0) && (
              <Group gap="xs" justify="flex-end">
                <Button
                  variant="default"
                  disabled={cursors.length === 0}
                  onClick={() => setCursors(cursors.slice(0, -1))}
                >
                  {t("newer")}
                </Button>
                <Button
                  variant="default"
                  disabled={!next || query.isPlaceholderData}
                  onClick={() => setCursors([...cursors, next])}
                >
                  {t("older")}
                </Button>
              </Group>
            )}
          </Stack>
        )}
      </Loaded>
      {opened && <Receipt id={opened} onClose={() => setOpened(undefined)} />}
    </>
  );
}

function Purge({ status }: { status: PurgeStatus }) {
  const [t, f] = [useT(), useFormat()];
  const [asking, setAsking] = useState(false);
  const { step, overdue, nextStartUnixUs } = status;
  const problem = useMessageText()(status.problem, status.problemDetail);
  if (!step && nextStartUnixUs === undefined) {
    return status.purgedLogIndex > 0n && <Text c="dimmed">{t("purge.none")}</Text>;
  }
  const stepKey = keyOf("step", step);
  const warnings = [
    overdue > 0n ? t("purge.overdue", { number: f.number(overdue) }) : [],
    problem ? t("purge.problem", { problem }) : [],
  ];
  return (
    <>
      <Warnings of={{ warnings: warnings.flat() }} />
      <Group justify="space-between">
        <Text>
          {step
            ? t("purge.running", { step: stepKey ? t(stepKey) : step })
            : t("purge.next", { time: f.time(nextStartUnixUs) })}
        </Text>
        {(!step || step === "history") && (
          <Button variant="default" onClick={() => setAsking(true)}>
            {t("purge")}
          </Button>
        )}
      </Group>
      <ConfirmDialog
        opened={asking}
        onClose={() => setAsking(false)}
        title={t("purge.title")}
        confirmLabel={t("purge")}
        onConfirm={() => write(PrivacyService.method.purge, {})}
      >
        {t("purge.hint")}
      </ConfirmDialog>
    </>
  );
}
