// Where the data of a column, tag or audience comes from, and what it affects.
import { Box, Button, SegmentedControl, Select, Stack } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Workflow } from "lucide-react";
import { call, useRpc } from "@/api";
import { useTables, useTags } from "@/api/catalog";
import {
  type GetLineageResponse,
  TagHealthService,
} from "@/api/gen/tagma/tag/v1/tag_health_service_pb";
import { useSession } from "@/api/session";
import { useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { saveFile } from "@/ui/browser";
import { Empty } from "@/ui/Empty";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { notifyError } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { useT as useTagsT } from "../tags/texts";
import { LineageGraph } from "./LineageGraph";
import { Counted, NodeTable } from "./NodeTable";
import { useT } from "./texts";

async function exportEvents() {
  const { events } = await call(TagHealthService.method.exportLineage, {});
  saveFile("openlineage.ndjson", new Blob(events.map((event) => `${event}\n`)));
}

function Impact({ lineage }: { lineage: GetLineageResponse }) {
  const t = useT();
  const totals = (["tagged", "inSegments"] as const)
    .filter((key) => lineage[key])
    .map((key) => ({ label: t(key), value: <Counted of={lineage[key]} title={t(key)} /> }));
  return (
    <>
      {totals.length > 0 && (
        <Box p="md">
          <Facts items={totals} />
        </Box>
      )}
      <NodeTable
        label={t("impact")}
        nodes={lineage.nodes.filter(({ distance }) => distance >= 0)}
      />
    </>
  );
}

function Lineage({ node }: { node: string }) {
  const [t, withImpact] = [useT(), useSession().can("count")];
  const [depth, setDepth] = useFragment("depth", "near");
  // The graph does not wait for the counts.
  const structure = useRpc(TagHealthService.method.getLineage, { node, withImpact: false });
  const counted = useRpc(TagHealthService.method.getLineage, { node, withImpact });
  const depths = (["near", "all"] as const).map((value) => ({ value, label: t(`depth.${value}`) }));
  const inputs = structure.data?.nodes.filter(({ distance }) => distance < 0) ?? [];
  return (
    <Loaded query={structure} height={320}>
      {({ nodes }) => (
        <Stack>
          <Section
            title={t("graph")}
            description={t("graph.about")}
            actions={
              <SegmentedControl
                aria-label={t("depth")}
                data={depths}
                value={depth}
                onChange={(next) => setDepth(next)}
              />
            }
          >
            <LineageGraph nodes={nodes} depth={depth === "all" ? Number.POSITIVE_INFINITY : 2} />
          </Section>
          <Section title={t("impact")} flush>
            <Loaded query={counted}>{(lineage) => <Impact lineage={lineage} />}</Loaded>
          </Section>
          {inputs.length > 0 && (
            <Section title={t("inputs")} flush>
              <NodeTable label={t("inputs")} nodes={inputs} />
            </Section>
          )}
        </Stack>
      )}
    </Loaded>
  );
}

export default function Screen() {
  const [t, shared, f] = [useT(), useTagsT(), useFormat()];
  const [node, setNode] = useFragment("node");
  const [tags, tables] = [useTags().data?.tags ?? [], useTables().data?.tables ?? []];
  const exporting = useMutation({ mutationFn: exportEvents, onError: notifyError });
  const columns = tables.flatMap((table) =>
    table.columns.map(({ name }) => `${table.name}.${name}`),
  );
  const options = [
    ...tags.map((tag) => ({ value: `tag:${tag.name}`, label: f.name(tag) })),
    ...columns.map((label) => ({ value: `column:${label}`, label })),
  ];
  const actions = (
    <>
      <Select
        searchable
        w={240}
        limit={100}
        aria-label={t("choose")}
        placeholder={t("choose")}
        data={options}
        value={options.some(({ value }) => value === node) ? node : null}
        onChange={(next) => next && setNode(next, { push: true })}
      />
      <Button variant="default" loading={exporting.isPending} onClick={() => exporting.mutate()}>
        {t("export")}
      </Button>
    </>
  );
  return (
    <Page
      title={t("title")}
      parent={{ label: shared("title"), to: paths.tags() }}
      actions={actions}
    >
      {node ? (
        <Lineage node={node} />
      ) : (
        <Empty icon={Workflow} title={t("choose")} description={t("choose.about")} />
      )}
    </Page>
  );
}
