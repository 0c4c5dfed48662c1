// Places a journey from top to bottom. Rows of cards alternate with rows of edge labels.
//
// The graph is laid out as a tree: an edge occupies a cell in every row that it passes, and a step
// with several incoming edges hangs from the middle one. Lines therefore never cross a card.
import { allEdges, type Edge, END, ENTRY, reachable, type Steps } from "../graph";

export const CARD_WIDTH = 280;
export const LABEL_WIDTH = 168;
export const END_HEIGHT = 24;
const LINE_WIDTH = 32;
const GAP = 24;
/** The heights of the parts of a row of edges. */
const [FORK, LABEL, STEM, JOIN, TRACK, TRUNK] = [24, 32, 48, 8, 10, 48];
const BEND = 10;

export interface Point {
  x: number;
  y: number;
}

/** Every point is the middle of a top side. */
export interface Layout {
  width: number;
  height: number;
  cards: Map<string, Point>;
  edges: PlacedEdge[];
  /** The shared line into a step that has several incoming edges. */
  trunks: Map<string, Point>;
}

export interface PlacedEdge {
  edge: Edge;
  /** An SVG path. */
  path: string;
  /** The corners of the path, from its source to its target. */
  points: Point[];
  /** Absent: the step has one edge, which needs no name. */
  label?: Point;
  /** The middle of the straight part below the label. */
  stem: Point;
  /** Where the edge's own end mark is, if it leaves the campaign. */
  end?: Point;
}

interface Cell {
  row: number;
  width: number;
  /** Relative to the parent until the tree is placed. */
  x: number;
  children: Cell[];
  /** It holds an edge that leaves the campaign. */
  ends?: boolean;
}

/** The left and right sides of a subtree in each of its rows. */
type Outline = Map<number, [number, number]>;

const cell = (row: number, width: number): Cell => ({ row, width, x: 0, children: [] });
const subtree = (root: Cell): Cell[] => [root, ...root.children.flatMap(subtree)];
const middle = (values: number[]) => (Math.min(...values) + Math.max(...values)) / 2;

/** Packs the children side by side, and centres those that continue below their parent. */
function pack(parent: Cell): Outline {
  const packed: Outline = new Map();
  for (const child of parent.children) {
    const outline = [...pack(child)];
    const overlaps = outline.map(([row, [left]]) => (packed.get(row)?.[1] ?? -Infinity) - left);
    child.x = Math.max(0, Math.max(...overlaps) + GAP);
    for (const [row, [left, right]] of outline)
      packed.set(row, [packed.get(row)?.[0] ?? left + child.x, right + child.x]);
  }
  const main = parent.children.filter(({ ends }) => !ends);
  const shift = middle((main.length > 0 ? main : parent.children).map(({ x }) => x));
  for (const child of parent.children) child.x -= shift;
  for (const [row, [left, right]] of packed) packed.set(row, [left - shift, right - shift]);
  return packed.set(parent.row, [-parent.width / 2, parent.width / 2]);
}

/** Moves a subtree as close to `x` as its neighbours allow. */
function slide(root: Cell, x: number, all: Cell[]): void {
  const moved = new Set(subtree(root));
  const direction = Math.sign(x - root.x);
  let distance = Math.abs(x - root.x);
  for (const own of moved) {
    for (const other of all) {
      const ahead = (other.x - own.x) * direction;
      if (other.row === own.row && ahead > 0 && !moved.has(other))
        distance = Math.min(distance, ahead - (own.width + other.width) / 2 - GAP);
    }
  }
  for (const own of moved) own.x += distance * direction;
}

/** An edge with the cell of its label, and the last cell before its target. */
interface Lane {
  edge: Edge;
  source: Cell;
  first: Cell;
  last: Cell;
  target: Cell;
}

function buildTree(steps: Steps): { root: Cell; cards: Map<string, Cell>; lanes: Lane[] } {
  const root = cell(0, CARD_WIDTH);
  const cards = new Map([[ENTRY, root]]);
  const edges = allEdges(reachable(steps, steps[0]?.id ?? END));
  for (const { from, to } of edges.filter(({ to }) => to !== END)) {
    const row = Math.max(cards.get(to)?.row ?? 0, (cards.get(from)?.row ?? 0) + 2);
    cards.set(to, cell(row, CARD_WIDTH));
  }
  const lanes = edges.map((edge) => {
    const source = cards.get(edge.from) ?? root;
    const target = cards.get(edge.to) ?? cell(source.row + 2, LABEL_WIDTH);
    const first = { ...cell(source.row + 1, LABEL_WIDTH), ends: edge.to === END };
    source.children.push(first);
    let last: Cell = first;
    while (last.row + 1 < target.row) {
      const next = cell(last.row + 1, LINE_WIDTH);
      last.children.push(next);
      last = next;
    }
    return { edge, source, first, last, target };
  });
  for (const target of new Set(lanes.map((lane) => lane.target).toSorted(byRow))) {
    const ends = new Set(lanes.filter((lane) => lane.target === target).map(({ last }) => last));
    const fromLeft = subtree(root).filter((each) => ends.has(each));
    fromLeft[(fromLeft.length - 1) >> 1]?.children.push(target);
  }
  return { root, cards, lanes };
}

const byRow = (a: Cell, b: Cell) => a.row - b.row;

/** A line of horizontal and vertical parts, with round corners. */
function pathThrough(points: Point[]): string {
  const parts = points.map((point, index) => {
    const [before, after] = [points[index - 1], points[index + 1]];
    if (!before || !after) return `${before ? "L" : "M"}${point.x} ${point.y}`;
    const near = ({ x, y }: Point) => {
      const share = Math.min(0.5, BEND / Math.hypot(x - point.x, y - point.y));
      return `${point.x + (x - point.x) * share} ${point.y + (y - point.y) * share}`;
    };
    return `L${near(before)}Q${point.x} ${point.y} ${near(after)}`;
  });
  return parts.join("");
}

/** The corners that take a line sideways at the height `y`. */
const jog = (from: number, to: number, y: number): Point[] =>
  Math.abs(from - to) < 0.5 ? [] : [from, to].map((x) => ({ x, y }));

export function layout(steps: Steps, heightOf: (id: string) => number): Layout {
  const { root, cards, lanes } = buildTree(steps);
  const all = subtree(root);
  pack(root);
  for (const parent of all) for (const child of parent.children) child.x += parent.x;
  const into = (target: Cell) => lanes.filter((lane) => lane.target === target);
  const joins = [...cards.values()].filter((card) => into(card).length > 1).sort(byRow);
  for (const join of joins) {
    const lines = into(join).map(({ last }) => last.x);
    // A line that is nearly in the middle runs straight into the step.
    const straight = lines.find((x) => Math.abs(x - middle(lines)) < LABEL_WIDTH / 4);
    slide(join, straight ?? middle(lines), all);
  }
  const left = Math.min(...all.map(({ x, width }) => x - width / 2));
  for (const each of all) each.x -= left;

  const forks = (source: Cell) => source.children.length > 1;
  const joinsIn = (row: number) => joins.filter((join) => join.row === row);
  function rowHeight(row: number): number {
    if (row % 2 === 0) {
      const heights = [...cards].map(([id, card]) => (card.row === row ? heightOf(id) : 0));
      return Math.max(END_HEIGHT, ...heights);
    }
    const named = lanes.some(({ first, source }) => first.row === row && forks(source));
    const tracks = joinsIn(row + 1).length;
    return (named ? FORK + LABEL : 0) + STEM + (tracks && JOIN + (tracks - 1) * TRACK + TRUNK);
  }
  const tops = [0];
  for (let row = 0; all.some((each) => each.row === row); row += 1)
    tops.push((tops[row] ?? 0) + rowHeight(row));
  const top = ({ x, row }: Cell): Point => ({ x, y: tops[row] ?? 0 });

  const edges = lanes.map(({ edge, source, first, target }): PlacedEdge => {
    const [{ x, y }, goal] = [top(first), top(target)];
    const track = joinsIn(target.row).indexOf(target);
    const points = [
      { x: source.x, y: top(source).y + heightOf(edge.from) },
      ...jog(source.x, x, y + FORK - 6),
      ...jog(x, goal.x, goal.y - TRUNK - track * TRACK),
      goal,
    ];
    const below = forks(source) ? FORK + LABEL : 0;
    return {
      edge,
      points,
      path: pathThrough(points),
      label: below ? { x, y: y + FORK + LABEL - END_HEIGHT } : undefined,
      stem: { x, y: y + below + STEM / 2 },
      end: edge.to === END ? goal : undefined,
    };
  });
  const trunks = [...cards].filter(([, card]) => joins.includes(card));
  return {
    width: Math.max(...all.map(({ x, width }) => x + width / 2)),
    height: tops.at(-1) ?? 0,
    cards: new Map([...cards].map(([id, card]) => [id, top(card)])),
    edges,
    trunks: new Map(trunks.map(([id, card]) => [id, { x: card.x, y: top(card).y - TRUNK / 2 }])),
  };
}
