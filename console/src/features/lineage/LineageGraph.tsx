// The nodes nearest to the chosen one, laid out from sources to campaigns.
import { Graph, layout } from "@dagrejs/dagre";
import { Text } from "@mantine/core";
import { useMemo } from "react";
import type { LineageNode } from "@/api/gen/tagma/tag/v1/tag_health_service_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import classes from "./Lineage.module.css";
import { Kind } from "./NodeTable";
import { useT } from "./texts";

const CARD = { width: 160, height: 52 };
const DRAWN_MAX = 60;

interface Point {
  x: number;
  y: number;
}

/** A curve through the points that is horizontal at each of them. */
function curve(points: Point[]): string {
  const parts = points.map(({ x, y }, index) => {
    const from = points[index - 1];
    if (!from) return `M${x} ${y}`;
    const middle = (from.x + x) / 2;
    return `C${middle} ${from.y} ${middle} ${y} ${x} ${y}`;
  });
  return parts.join("");
}

function arrange(all: LineageNode[], depth: number) {
  const steps = (node: LineageNode) => Math.abs(node.distance);
  const nodes = all
    .filter((node) => steps(node) <= depth)
    .sort((a, b) => steps(a) - steps(b))
    .slice(0, DRAWN_MAX);
  const graph = new Graph().setGraph({
    rankdir: "LR",
    nodesep: 12,
    edgesep: 8,
    ranksep: 44,
    marginx: 4,
    marginy: 4,
  });
  for (const { id } of nodes) graph.setNode(id, { ...CARD });
  for (const { id, inputs } of nodes)
    for (const input of inputs.filter((each) => graph.hasNode(each))) graph.setEdge(input, id, {});
  layout(graph);
  const at = (id: string, side: number): Point => ({
    x: graph.node(id).x + (side * CARD.width) / 2,
    y: graph.node(id).y,
  });
  const edges = graph.edges().map((edge) => {
    // Every other inner point is in a column of cards, which the edge passes horizontally.
    const inner: Point[] = graph.edge(edge).points.slice(1, -1);
    const passes = inner.flatMap(({ x, y }, index) =>
      index % 2 ? [-1, 1].map((side) => ({ x: x + (side * CARD.width) / 2, y })) : [],
    );
    return curve([at(edge.v, 1), ...passes, at(edge.w, -1)]);
  });
  const { width, height } = graph.graph();
  return { cards: nodes.map((node) => ({ node, ...at(node.id, -1) })), edges, width, height };
}

export function LineageGraph({ nodes, depth }: { nodes: LineageNode[]; depth: number }) {
  const [t, f] = [useT(), useFormat()];
  const { cards, edges, width, height } = useMemo(() => arrange(nodes, depth), [nodes, depth]);
  const omitted = nodes.length - cards.length;
  return (
    <>
      <div className={classes.viewport}>
        <div className={classes.canvas} style={{ width, height }}>
          <svg width={width} height={height} aria-hidden>
            <path d={edges.join("")} />
          </svg>
          {cards.map(({ node, x, y }) => (
            <Link
              key={node.id}
              to={paths.lineage(node.id)}
              title={node.name}
              className={classes.card}
              aria-current={node.distance === 0}
              style={{ ...CARD, left: x, top: y - CARD.height / 2 }}
            >
              <small>
                <Kind node={node} />
              </small>
              <span>{f.name(node)}</span>
            </Link>
          ))}
        </div>
      </div>
      {omitted > 0 && (
        <Text size="xs" c="dimmed" mt="xs">
          {t("graph.omitted", { nodes: omitted })}
        </Text>
      )}
    </>
  );
}
