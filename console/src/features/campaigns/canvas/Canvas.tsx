// Draws a journey. The editor and the running campaign each add their own controls and numbers.
import { UnstyledButton } from "@mantine/core";
import { Fragment, type KeyboardEvent, type ReactNode, useEffect, useMemo } from "react";
import { type Edge, ENTRY, edgeKey, type Journey, type LinkedStep } from "../graph";
import { useStepNames } from "../stepNames";
import { useT } from "../texts";
import classes from "./Canvas.module.css";
import { EntryFace, StepFace } from "./Faces";
import { CARD_WIDTH, LABEL_WIDTH, type Layout, layout, type Point } from "./layout";
import { useSizes } from "./useSizes";
import { Viewport } from "./Viewport";

/** The steps that a tested person reaches, with the name of the edge by which they leave each. */
export type Path = ReadonlyMap<string, string>;

interface Props {
  journey: Journey;
  /** A step's ID, or `ENTRY`. */
  selected: string | undefined;
  onSelect(id: string | undefined, byKeyboard?: boolean): void;
  onDelete?(id: string): void;
  problemOf?(id: string): string | undefined;
  footer?(id: string): ReactNode;
  onEdge?(edge: Edge): ReactNode;
  /** What to show where the edges into a step have joined. */
  onTrunk?(id: string): ReactNode;
  path?: Path;
  tools?: ReactNode;
}

const cardOf = (id: string) => document.querySelector(`[data-step="${CSS.escape(id)}"]`);

export const focusCard = (id: string) => cardOf(id)?.querySelector("button")?.focus();

/** The card to which an arrow key leads. */
function neighbour({ cards, edges }: Layout, id: string, key: string): string | undefined {
  const row = [...cards].filter(([, { y }]) => y === cards.get(id)?.y);
  const ids = row.sort(([, a], [, b]) => a.x - b.x).map(([each]) => each);
  return {
    ArrowUp: edges.find(({ edge }) => edge.to === id)?.edge.from,
    ArrowDown: edges.find(({ edge, end }) => edge.from === id && !end)?.edge.to,
    ArrowLeft: ids[ids.indexOf(id) - 1],
    ArrowRight: ids[ids.indexOf(id) + 1],
  }[key];
}

function Placed({ at, centred, children }: { at: Point; centred?: boolean; children: ReactNode }) {
  if (!children) return null;
  const top = at.y - (centred ? 12 : 0);
  return (
    <div className={classes.placed} style={{ left: at.x, top, width: LABEL_WIDTH }}>
      {children}
    </div>
  );
}

function Lines({ placed, path }: { placed: Layout; path?: Path }) {
  const { width, height, edges } = placed;
  const isTaken = ({ from, name }: Edge) => path?.get(from) === name;
  // Lines share their first and last parts, so those of the path are drawn last.
  const ordered = edges.toSorted((a, b) => Number(isTaken(a.edge)) - Number(isTaken(b.edge)));
  return (
    <svg width={width} height={height} aria-hidden="true" style={{ position: "absolute" }}>
      {ordered.map(({ edge, path: line, end }) => (
        <path
          key={edgeKey(edge)}
          className={classes.line}
          data-taken={isTaken(edge) || undefined}
          d={end ? line : `${line}m-4 -5l4 4l4 -4`}
        />
      ))}
    </svg>
  );
}

export function Canvas({ journey, selected, onSelect, path, tools, ...added }: Props) {
  const [t, names, { steps }] = [useT(), useStepNames(journey), journey];
  const [sizes, measure] = useSizes();
  const placed = useMemo(() => layout(steps, (id) => sizes.get(id)?.height ?? 0), [steps, sizes]);
  const shown = sizes.has(selected ?? ENTRY) ? (selected ?? ENTRY) : undefined;
  // Closing the panel must not move the view back to the entry.
  const isMeasured = sizes.size > 0;
  useEffect(() => {
    if (isMeasured) cardOf(ENTRY)?.scrollIntoView({ block: "nearest", inline: "center" });
  }, [isMeasured]);
  useEffect(() => {
    if (shown) cardOf(shown)?.scrollIntoView({ block: "nearest", inline: "nearest" });
  }, [shown]);

  function onKeyDown(event: KeyboardEvent, id: string) {
    const next = neighbour(placed, id, event.key);
    if (next !== undefined) focusCard(next);
    else if (id !== ENTRY && ["Delete", "Backspace"].includes(event.key)) added.onDelete?.(id);
    else return;
    event.preventDefault();
  }
  function card(id: string, step?: LinkedStep) {
    const [at, problem, footer] = [placed.cards.get(id), added.problemOf?.(id), added.footer?.(id)];
    return (
      <div
        ref={measure}
        className={`${classes.placed} ${classes.card}`}
        style={{ left: at?.x, top: at?.y, width: CARD_WIDTH }}
        data-measure={id}
        data-step={id}
        data-selected={id === selected || undefined}
        data-problem={problem && ""}
        data-taken={path?.has(id) || undefined}
        data-passed={(path && !path.has(id)) || undefined}
      >
        <UnstyledButton
          className={classes.face}
          aria-pressed={id === selected}
          onClick={({ detail }) => onSelect(id, detail === 0)}
          onKeyDown={(event) => onKeyDown(event, id)}
        >
          {step ? <StepFace step={step} journey={journey} /> : <EntryFace journey={journey} />}
        </UnstyledButton>
        {problem && <div className={classes.problem}>{problem}</div>}
        {footer && <div className={classes.footer}>{footer}</div>}
      </div>
    );
  }
  function edgesFrom(id: string) {
    const own = placed.edges.filter(({ edge }) => edge.from === id);
    return own.map(({ edge, label, stem, end }) => (
      <Fragment key={edgeKey(edge)}>
        {label && (
          <Placed at={label}>
            <span className={classes.pill} data-tone={names.tone(edge)} title={names.edge(edge)}>
              {names.edge(edge)}
            </span>
          </Placed>
        )}
        <Placed at={stem} centred>
          {added.onEdge?.(edge)}
        </Placed>
        {end && (
          <Placed at={end}>
            <span className={classes.pill} data-tone="end">
              {t("end")}
            </span>
          </Placed>
        )}
      </Fragment>
    ));
  }
  return (
    <Viewport
      width={placed.width}
      height={placed.height}
      tools={tools}
      onGroundClick={() => onSelect(undefined)}
    >
      <Lines placed={placed} path={path} />
      {[undefined, ...steps].map((step) => {
        const id = step?.id ?? ENTRY;
        const trunk = placed.trunks.get(id);
        return (
          <Fragment key={id}>
            {trunk && (
              <Placed at={trunk} centred>
                {added.onTrunk?.(id)}
              </Placed>
            )}
            {card(id, step)}
            {edgesFrom(id)}
          </Fragment>
        );
      })}
    </Viewport>
  );
}
