// Draws an identity tree. The tables beside it have the same content, for keyboards and readers.

import { Graph, layout } from "@dagrejs/dagre";
import { ActionIcon, Group } from "@mantine/core";
import {
  BaseEdge,
  type Edge,
  EdgeLabelRenderer,
  type EdgeProps,
  getSmoothStepPath,
  Handle,
  type Node,
  type NodeProps,
  Panel,
  Position,
  ReactFlow,
  useReactFlow,
} from "@xyflow/react";
import { useAdvanced } from "@/app/advanced";
import "@xyflow/react/dist/base.css";
import { Maximize, Minus, Plus } from "lucide-react";
import { useMemo } from "react";
import { usePersonName } from "@/ui/PersonLink";
import { evidenceText } from "./evidence";
import type { GraphNode, IdentityTree } from "./graph";
import classes from "./person.module.css";
import { useT } from "./texts";

const NODE = { width: 184, height: 48 };
const LABEL_WIDTH = 200;
const BEND = 24;
const FIT = { maxZoom: 1, padding: 0.04 };

function Box({ data }: NodeProps<Node<GraphNode>>) {
  const t = useT();
  // A merged OneID has the same name, so only its number tells it apart.
  const { name } = usePersonName(data.kind === "current" ? data.value : undefined);
  const advanced = useAdvanced();
  const words = advanced ? "identity" : "identity.plain";
  const kind = data.kind === "identifier" ? data.type : t(`${words}.${data.kind}`);
  return (
    <div className={classes.node} data-kind={data.kind} style={NODE} title={data.value}>
      <Handle type="target" position={Position.Left} isConnectable={false} />
      <small>{name && advanced ? `${kind} ${data.value}` : kind}</small>
      <span>{name ?? data.value}</span>
      <Handle type="source" position={Position.Right} isConnectable={false} />
    </div>
  );
}

/** Branches near its source, so that the label has the rest of the line to itself. */
function Line(props: EdgeProps) {
  const { sourceX, targetX, targetY, label } = props;
  const [path] = getSmoothStepPath({ ...props, centerX: sourceX + BEND });
  const transform = `translate(-100%, -100%) translate(${targetX - 8}px, ${targetY}px)`;
  return (
    <>
      <BaseEdge path={path} className={classes.line} />
      <EdgeLabelRenderer>
        <div className={classes.lineLabel} style={{ transform, maxWidth: LABEL_WIDTH }}>
          {label}
        </div>
      </EdgeLabelRenderer>
    </>
  );
}

function Zoom() {
  const [t, flow] = [useT(), useReactFlow()];
  const buttons = [
    { label: t("identity.zoomIn"), Icon: Plus, act: () => flow.zoomIn() },
    { label: t("identity.zoomOut"), Icon: Minus, act: () => flow.zoomOut() },
    { label: t("identity.fit"), Icon: Maximize, act: () => flow.fitView(FIT) },
  ];
  return (
    <Panel position="bottom-left">
      <Group gap={4}>
        {buttons.map(({ label, Icon, act }) => (
          <ActionIcon key={label} variant="default" aria-label={label} title={label} onClick={act}>
            <Icon size={14} />
          </ActionIcon>
        ))}
      </Group>
    </Panel>
  );
}

const nodeTypes = { box: Box };
const edgeTypes = { line: Line };

function placed({ root, links }: IdentityTree) {
  const graph = new Graph();
  graph.setGraph({ rankdir: "LR", nodesep: 12, ranksep: LABEL_WIDTH + 2 * BEND });
  const all = [root, ...links.map((link) => link.child)];
  for (const { id } of all) graph.setNode(id, { ...NODE });
  for (const { parent, child } of links) graph.setEdge(parent, child.id, {});
  layout(graph);
  const nodes = all.map((data): Node<GraphNode> => {
    const { x, y } = graph.node(data.id);
    return { id: data.id, type: "box", data, position: { x, y }, ...NODE };
  });
  return { nodes, height: graph.graph().height ?? 0 };
}

export default function IdentityGraph({ tree }: { tree: IdentityTree }) {
  const t = useT();
  const { nodes, height } = useMemo(() => placed(tree), [tree]);
  const edges = tree.links.map(
    ({ parent, child, evidence }): Edge => ({
      id: child.id,
      type: "line",
      source: parent,
      target: child.id,
      label: evidenceText(evidence, t),
    }),
  );
  return (
    <div className={classes.graph} style={{ height: Math.min(560, Math.max(180, height + 64)) }}>
      <ReactFlow
        // Fits the view again when the tree changes.
        key={nodes.map(({ id }) => id).join()}
        aria-label={t("identity.graph")}
        nodes={nodes}
        edges={edges}
        nodeTypes={nodeTypes}
        edgeTypes={edgeTypes}
        fitView
        fitViewOptions={FIT}
        minZoom={0.2}
        nodesDraggable={false}
        nodesFocusable={false}
        edgesFocusable={false}
        elementsSelectable={false}
        disableKeyboardA11y
        zoomOnScroll={false}
        preventScrolling={false}
        proOptions={{ hideAttribution: true }}
      >
        <Zoom />
      </ReactFlow>
    </div>
  );
}
