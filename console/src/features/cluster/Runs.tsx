// Tag runs in progress and the most recent ones.
import { Badge, Button, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { useTags } from "@/api/catalog";
import { RunState, type TagRun, TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { useSession } from "@/api/session";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { useT } from "./texts";

const POLL = { refetchInterval: 2000, retry: false, staleTime: 0 };
const NAMES_SHOWN = 3;

function State({ run }: { run: TagRun }) {
  const t = useT();
  switch (run.state) {
    case RunState.RUNNING:
      return (
        <Badge color="gray">{t("run.running", { done: run.shardsDone, shards: run.shards })}</Badge>
      );
    case RunState.PUBLISHED:
      if (run.notTaken === 0) return <Badge color="green">{t("run.published")}</Badge>;
      return <Badge color="yellow">{t("run.partial", { count: run.notTaken })}</Badge>;
    case RunState.CANCELLED:
      return <Badge color="gray">{t("run.cancelled")}</Badge>;
    default:
      return <Badge color="red">{t("run.failed")}</Badge>;
  }
}

export function Runs() {
  const [t, f] = [useT(), useFormat()];
  const { can } = useSession();
  const runs = useRpc(TagService.method.listRuns, {}, POLL);
  const known = useTags().data?.tags;
  const [cancelling, setCancelling] = useState<bigint>();
  function tags({ tags, tagCount, error }: TagRun) {
    const shown = tags.slice(0, NAMES_SHOWN);
    const names = f.list(
      shown.map((name) => f.name(known?.find((tag) => tag.name === name) ?? { name })),
    );
    const count = tagCount - shown.length;
    return (
      <>
        {count > 0 ? t("run.more", { names, count }) : names}
        {error && (
          <Text size="xs" c="var(--danger)" style={{ whiteSpace: "normal" }}>
            {error}
          </Text>
        )}
      </>
    );
  }
  const columns: Column<TagRun>[] = [
    { key: "run", header: t("run"), width: "16%", cell: (run) => `${run.run}` },
    { key: "state", header: t("state"), width: "14%", cell: (run) => <State run={run} /> },
    { key: "tags", header: t("run.tags"), cell: tags },
    {
      key: "trigger",
      header: t("run.trigger"),
      cell: (run) => t(run.scheduled ? "run.scheduled" : "run.manual"),
    },
    { key: "started", header: t("run.started"), cell: (run) => f.time(run.openedUnixUs) },
    {
      key: "duration",
      header: t("run.duration"),
      align: "right",
      cell: ({ run, openedUnixUs, endedUnixUs }) =>
        endedUnixUs !== undefined
          ? f.duration((endedUnixUs - openedUnixUs) / 1000n)
          : can("define") && (
              <Button variant="subtle" size="compact-sm" onClick={() => setCancelling(run)}>
                {t("run.cancel")}
              </Button>
            ),
    },
  ];
  return (
    <Section title={t("runs")} flush>
      <Loaded query={runs} height={120}>
        {(data) => (
          <DataTable
            label={t("runs")}
            rows={data.runs}
            rowKey={(run) => run.run}
            columns={columns}
            maxHeight={400}
            empty={<Empty title={t("runs.empty")} />}
          />
        )}
      </Loaded>
      {cancelling !== undefined && (
        <ConfirmDialog
          opened
          danger
          onClose={() => setCancelling(undefined)}
          title={t("run.cancelTitle", { run: cancelling })}
          confirmLabel={t("run.cancel")}
          onConfirm={() => write(TagService.method.cancelRun, { run: cancelling })}
        >
          {t("run.cancelNote")}
        </ConfirmDialog>
      )}
    </Section>
  );
}
