// The cluster's nodes, shards, tag runs and jobs, polled while the screen is open.
import { Alert, Badge, Group, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc } from "@/api";
import { ClusterService, type StatusResponse } from "@/api/gen/tagma/cluster/v1/cluster_service_pb";
import { useSession } from "@/api/session";
import { TimezoneNotice } from "@/features/timezone/TimezoneNotice";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { healthOf } from "./health";
import { Jobs } from "./Jobs";
import { Coordinators, Workers } from "./Nodes";
import { Runs } from "./Runs";
import { Shards } from "./Shards";
import { useT } from "./texts";

const POLL = { refetchInterval: 2000, retry: false, staleTime: 0 };
const COLORS = { ok: "green", degraded: "yellow", down: "red", unknown: "gray" };

export default function Screen() {
  const [t, f] = [useT(), useFormat()];
  const { can } = useSession();
  const query = useRpc(ClusterService.method.status, {}, POLL);
  const [last, setLast] = useState<{ status: StatusResponse; atMs: number; ledAtMs?: number }>();
  if (query.data && query.dataUpdatedAt > (last?.atMs ?? 0)) {
    const ledAtMs = query.data.leader === 0n ? last?.ledAtMs : query.dataUpdatedAt;
    setLast({ status: query.data, atMs: query.dataUpdatedAt, ledAtMs });
  }
  if (!last) {
    return (
      <Page title={t("title")} readPoint={false}>
        <Loaded query={query}>{() => null}</Loaded>
      </Page>
    );
  }
  const { status, atMs, ledAtMs } = last;
  // Each poll of a query without data clears its error, so the time of the last error decides.
  const isStale = query.errorUpdatedAt > atMs;
  const health = isStale ? "unknown" : healthOf(status);
  const when = (ms: number) => ({ time: f.time(ms * 1000), ago: f.ago(ms * 1000) });
  const noLeader = [
    t("noLeader", { node: status.node }),
    ledAtMs === undefined ? "" : t("lastLeader", when(ledAtMs)),
  ];
  return (
    <Page
      title={t("title")}
      readPoint={false}
      badges={<Badge color={COLORS[health]}>{t(`health.${health}`)}</Badge>}
    >
      <Stack>
        <ErrorNotice
          error={isStale ? t("stale", when(atMs)) : status.leader === 0n && noLeader.join(" ")}
        />
        {status.isCopy && <Alert color="yellow">{t("isCopy")}</Alert>}
        {status.lacksRefusals && <Alert color="yellow">{t("lacksRefusals")}</Alert>}
        {status.pendingFeatureLevel > 0 && <Alert color="yellow">{t("notFinalized")}</Alert>}
        <Summary status={status} />
        <TimezoneNotice />
        <Coordinators status={status} />
        <Workers status={status} />
        <Shards status={status} />
        {can("browse") && <Runs />}
        {status.jobs.length > 0 && <Jobs jobs={status.jobs} />}
      </Stack>
    </Page>
  );
}

function Summary({ status }: { status: StatusResponse }) {
  const [t, f] = [useT(), useFormat()];
  const facts = [
    [t("fact.name"), status.clusterId],
    [t("fact.index"), f.number(status.appliedLogIndex)],
    [t("fact.served"), f.number(status.servedLogIndex)],
    [t("fact.replication"), f.number(status.replication)],
    [t("fact.merges"), f.number(status.pendingMerges + status.pendingUnmerges)],
    [t("fact.level"), f.number(status.featureLevel)],
    [t("fact.zone"), status.timezone],
  ];
  return (
    <Group component="dl" m={0} gap="xs" style={{ columnGap: 40 }}>
      {facts.map(([label, value]) => (
        <div key={label}>
          <Text component="dt" size="xs" c="dimmed">
            {label}
          </Text>
          <Text component="dd" m={0} fw={600}>
            {value}
          </Text>
        </div>
      ))}
    </Group>
  );
}
