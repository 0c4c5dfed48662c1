// Nodes of the lineage as a table, with the people and conversions that were counted.

import { Badge } from "@mantine/core";
import type { LineageNode, LineagePeople } from "@/api/gen/tagma/tag/v1/tag_health_service_pb";
import { Link } from "@/app/navigation";
import { definitionPath, paths } from "@/app/paths";
import { useTableName } from "@/features/sources/tableName";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { PeopleCount } from "@/ui/PeopleCount";
import { en } from "./en";
import { useT } from "./texts";

const isKey = (key: string): key is keyof typeof en => key in en;

export function Kind({ node }: { node: LineageNode }) {
  const [t, key] = [useT(), `kind.${node.kind}`];
  const tableName = useTableName();
  const kind = isKey(key) ? t(key) : node.kind;
  return node.kind === "column" ? `${kind} · ${tableName(node.name.split(".")[0] ?? "")}` : kind;
}

export function Counted({ of, title }: { of?: LineagePeople; title: string }) {
  return <PeopleCount count={of?.count} people={of && { expr: of.expr }} title={title} />;
}

export function NodeTable({ label, nodes }: { label: string; nodes: LineageNode[] }) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const columns: Column<LineageNode>[] = [
    {
      key: "name",
      header: common("name"),
      sortBy: f.name,
      cell: (node) => (
        <>
          <Link plain to={definitionPath(node.kind, node.name) ?? paths.lineage(node.id)}>
            {f.name(node)}
          </Link>
          {node.conversion?.simulated && (
            <Badge color="gray" ml="xs">
              {t("simulated")}
            </Badge>
          )}
        </>
      ),
    },
    {
      key: "kind",
      header: t("kind"),
      width: "22%",
      cell: (node) => <Kind node={node} />,
      sortBy: (node) => node.kind,
    },
  ];
  const add = (key: keyof typeof en, cell: Column<LineageNode>["cell"]) =>
    columns.push({ key, header: t(key), align: "right", width: 150, cell });
  if (nodes.some(({ people }) => people))
    add("people", (node) => <Counted of={node.people} title={f.name(node)} />);
  if (nodes.some(({ conversion }) => conversion)) {
    add("converted", (node) => (
      <Counted of={node.conversion?.converted} title={`${f.name(node)} · ${t("converted")}`} />
    ));
    add("rate", (node) => f.percent(node.conversion?.rate));
    add("holdout", (node) => f.percent(node.conversion?.holdoutRate));
  }
  return (
    <DataTable
      label={label}
      rows={nodes}
      columns={columns}
      rowKey={(node) => node.id}
      maxHeight={480}
    />
  );
}
