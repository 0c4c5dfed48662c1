// The vertical positions of a Sankey diagram's nodes and ribbons, in pixels.
export interface FlowNode {
  id: string;
  column: number;
  count: bigint;
}

export interface Flow {
  from: string;
  to: string;
  count: bigint;
}

/** The height of the fullest column without its gaps. */
const FLOW_HEIGHT = 280;
const LABEL_HEIGHT = 28;
const GAP = 10;

/** Nodes are stacked in the given order, and so are the ribbons at each node. */
export function layOut<N extends FlowNode, L extends Flow>(nodes: N[], links: L[]) {
  const totals: number[] = [];
  for (const { column, count } of nodes) totals[column] = (totals[column] ?? 0) + Number(count);
  const scale = FLOW_HEIGHT / Math.max(1, ...totals);
  const ends = totals.map(() => 0);
  const boxes = nodes.map((node) => {
    const [start, height] = [ends[node.column] ?? 0, Number(node.count) * scale];
    const slot = Math.max(height, LABEL_HEIGHT);
    ends[node.column] = start + slot + GAP;
    return { node, top: start + (slot - height) / 2, height };
  });
  const ports = new Map(boxes.map(({ node, top }) => [node.id, { node, entry: top, exit: top }]));
  const ribbons = links.flatMap((link) => {
    const [from, to] = [ports.get(link.from), ports.get(link.to)];
    if (!from || !to) return [];
    const height = Number(link.count) * scale;
    const ribbon = { link, column: from.node.column, left: from.exit, right: to.entry, height };
    from.exit += height;
    to.entry += height;
    return [ribbon];
  });
  return { boxes, ribbons, columns: totals.length, height: Math.max(GAP, ...ends) - GAP };
}
