// Each shard with the workers that hold it and how far they lag.
import { Badge, Text } from "@mantine/core";
import type { Shard, StatusResponse } from "@/api/gen/tagma/cluster/v1/cluster_service_pb";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Section } from "@/ui/Section";
import { lagOf, nodesOf, shardState } from "./health";
import { useT } from "./texts";

const COLORS = { serving: "green", opening: "yellow", unserved: "red", stalled: "red" };

export function Shards({ status }: { status: StatusResponse }) {
  const [t, f] = [useT(), useFormat()];
  const names = new Map(nodesOf(status, "worker").map((worker) => [worker.id, worker.name]));
  function state(shard: Shard) {
    const name = shardState(status, shard);
    return (
      <>
        <Badge color={COLORS[name]}>{t(`shard.${name}`)}</Badge>
        {shard.stopped && (
          <Text size="xs" c="dimmed" style={{ whiteSpace: "normal" }}>
            {shard.stopped}
          </Text>
        )}
      </>
    );
  }
  function replicas({ holders, owner }: Shard) {
    const texts = holders
      .filter(({ worker }) => worker !== owner)
      .map((one) => `${names.get(one.worker)} (${f.number(lagOf(status, one.appliedLogIndex))})`);
    return f.list(texts) || "—";
  }
  const columns: Column<Shard>[] = [
    { key: "shard", header: t("shard"), width: "16%", cell: (shard) => shard.shard },
    {
      key: "state",
      header: t("state"),
      width: "14%",
      sortBy: (shard) => shardState(status, shard),
      cell: state,
    },
    {
      key: "owner",
      header: t("shard.owner"),
      width: "24%",
      sortBy: (shard) => names.get(shard.owner),
      cell: (shard) => names.get(shard.owner) ?? "—",
    },
    { key: "replicas", header: t("shard.replicas"), cell: replicas },
    {
      key: "people",
      header: t("shard.people"),
      align: "right",
      sortBy: (shard) => shard.people,
      cell: (shard) => f.number(shard.people),
    },
    {
      key: "lag",
      header: t("lag"),
      align: "right",
      sortBy: (shard) => lagOf(status, shard.appliedLogIndex),
      cell: (shard) => f.number(lagOf(status, shard.appliedLogIndex)),
    },
  ];
  return (
    <Section title={t("shards")} flush>
      <DataTable
        label={t("shards")}
        rows={status.shards}
        rowKey={(shard) => shard.shard}
        columns={columns}
        maxHeight={480}
      />
    </Section>
  );
}
