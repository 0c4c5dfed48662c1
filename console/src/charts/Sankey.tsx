// A Sankey diagram whose ribbons open their people. A ribbon can be too thin to be a button, so the
// same people must also be behind a `PeopleCount`.
import type { ReactNode } from "react";
import type { People } from "@/api/people";
import { openPeople } from "@/app/navigation";
import { useFormat } from "@/i18n/format";
import classes from "./Sankey.module.css";
import { type Flow, type FlowNode, layOut } from "./sankeyLayout";

interface Props {
  label: string;
  /** One for each column. */
  headings: string[];
  nodes: (FlowNode & { color: string; label: ReactNode })[];
  links: (Flow & { color: string; title: string; people: People })[];
}

const LABEL_WIDTH = 180;

export const seriesColor = (index: number) =>
  index < 0 ? "var(--muted)" : `var(--series-${(index % 8) + 1})`;

export function Sankey({ label, headings, nodes, links }: Props) {
  const f = useFormat();
  const { boxes, ribbons, columns, height } = layOut(nodes, links);
  const spans = Math.max(1, columns - 1);
  const left = (column: number) => `${(100 * column) / spans}%`;
  // A last heading that is wider than the labels under it grows to the left.
  const headingAt = (column: number) =>
    column === spans ? { right: -LABEL_WIDTH, minWidth: LABEL_WIDTH } : { left: left(column) };
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <section className={classes.scroller} aria-label={label} tabIndex={0}>
      <div
        className={classes.plot}
        style={{ height, minWidth: spans * LABEL_WIDTH, marginRight: LABEL_WIDTH }}
      >
        <svg viewBox={`0 0 ${spans} ${height}`} preserveAspectRatio="none" aria-hidden="true">
          {ribbons.map(({ link, ...ribbon }) => (
            // biome-ignore lint/a11y/noStaticElementInteractions: a button opens the same people
            <path
              key={`${link.from} ${link.to}`}
              d={outline(ribbon)}
              fill={link.color}
              data-people={link.count.toString()}
              onClick={() => openPeople(link.people, link.title)}
            >
              <title>{`${link.title} · ${f.number(link.count)}`}</title>
            </path>
          ))}
        </svg>
        {headings.slice(0, columns).map((heading, column) => (
          <div key={heading} className={classes.heading} style={headingAt(column)}>
            {heading}
          </div>
        ))}
        {boxes.map(({ node, ...box }) => (
          <div
            key={node.id}
            className={classes.node}
            style={{ ...box, left: left(node.column), background: node.color }}
          >
            <div className={classes.label} style={{ maxWidth: LABEL_WIDTH - 16 }}>
              {node.label}
            </div>
          </div>
        ))}
      </div>
    </section>
  );
}

function outline(ribbon: { column: number; left: number; right: number; height: number }): string {
  const { column, left, right } = ribbon;
  const [rise, height] = [right - left, Math.max(1, ribbon.height)];
  return `M${column} ${left}c.5 0 .5 ${rise} 1 ${rise}v${height}c-.5 0 -.5 ${-rise} -1 ${-rise}z`;
}
