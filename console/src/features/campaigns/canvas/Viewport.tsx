// A drawing that scrolls, can be dragged, and zooms with buttons or with Ctrl and the wheel.
import { ActionIcon } from "@mantine/core";
import { Maximize, Minus, Plus } from "lucide-react";
import { type PointerEvent, type ReactNode, useEffect, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { useT } from "../texts";
import classes from "./Canvas.module.css";
import { type Size, useSizes } from "./useSizes";

const MARGIN = { x: 32, top: 56, bottom: 32 };
/** Until the user zooms, the drawing shrinks to fit, but stays `readable`. */
const ZOOM = { min: 0.2, readable: 0.85, max: 1.5, step: 1.25 };
/** A pointer that moves less than this many pixels clicks. */
const DRAG_MIN = 4;

interface Props extends Size {
  /** Controls in the top left corner. */
  tools?: ReactNode;
  onGroundClick(): void;
  children: ReactNode;
}

export function Viewport({ width, height, tools, onGroundClick, children }: Props) {
  const t = useT();
  const [sizes, measure] = useSizes();
  const [scroller, drawing] = [useRef<HTMLDivElement>(null), useRef<HTMLDivElement>(null)];
  const drag = useRef<{ x: number; y: number; left: number; top: number }>(undefined);
  const [chosen, setChosen] = useState<number>();
  const room = sizes.get("") ?? { width: Infinity, height: Infinity };
  const fit = Math.min(
    1,
    (room.width - 2 * MARGIN.x) / width,
    (room.height - MARGIN.top - MARGIN.bottom) / height,
  );
  const zoom = chosen ?? Math.max(ZOOM.readable, fit);

  /** Keeps the point `at`, by default the middle, where it is on the screen. */
  function zoomTo(wanted: number, at?: { clientX: number; clientY: number }) {
    if (!scroller.current || !drawing.current) return;
    const frame = scroller.current.getBoundingClientRect();
    const x = at?.clientX ?? frame.x + frame.width / 2;
    const y = at?.clientY ?? frame.y + frame.height / 2;
    const before = drawing.current.getBoundingClientRect();
    flushSync(() => setChosen(Math.min(ZOOM.max, Math.max(ZOOM.min, wanted))));
    const after = drawing.current.getBoundingClientRect();
    const scale = after.width / before.width;
    scroller.current.scrollBy(
      after.x + (x - before.x) * scale - x,
      after.y + (y - before.y) * scale - y,
    );
  }

  // React listens to the wheel passively, and so cannot keep the browser from zooming the page.
  useEffect(() => {
    const element = scroller.current;
    function onWheel(event: WheelEvent) {
      if (!event.ctrlKey && !event.metaKey) return;
      event.preventDefault();
      zoomTo(zoom * 0.99 ** Math.min(20, Math.max(-20, event.deltaY)), event);
    }
    element?.addEventListener("wheel", onWheel, { passive: false });
    return () => element?.removeEventListener("wheel", onWheel);
  });

  function grab({ target, currentTarget, button, pointerId, clientX, clientY }: PointerEvent) {
    // The events of a menu arrive here too, although it is elsewhere in the document.
    const isInside = target instanceof Element && currentTarget.contains(target);
    if (!isInside || button !== 0 || target.closest("button, [data-step]")) return;
    const { scrollLeft: left = 0, scrollTop: top = 0 } = scroller.current ?? {};
    drag.current = { x: clientX, y: clientY, left, top };
    currentTarget.setPointerCapture(pointerId);
  }
  function move({ clientX, clientY, pointerType }: PointerEvent) {
    if (!drag.current || pointerType === "touch") return;
    const { x, y, left, top } = drag.current;
    scroller.current?.scrollTo(left + x - clientX, top + y - clientY);
  }
  function release({ clientX, clientY, type }: PointerEvent) {
    const from = drag.current;
    drag.current = undefined;
    if (from && type === "pointerup" && Math.hypot(from.x - clientX, from.y - clientY) < DRAG_MIN)
      onGroundClick();
  }

  const buttons = [
    { label: t("zoomIn"), Icon: Plus, to: zoom * ZOOM.step },
    { label: t("zoomOut"), Icon: Minus, to: zoom / ZOOM.step },
    { label: t("fit"), Icon: Maximize, to: fit },
  ];
  return (
    <section ref={measure} className={classes.viewport} aria-label={t("journey")}>
      <div className={classes.tools} style={{ top: 12, left: 12 }}>
        {tools}
      </div>
      <div ref={scroller} className={classes.scroller}>
        <div
          className={classes.ground}
          style={{ padding: `${MARGIN.top}px ${MARGIN.x}px ${MARGIN.bottom}px` }}
          onPointerDown={grab}
          onPointerMove={move}
          onPointerUp={release}
          onPointerCancel={release}
        >
          <div ref={drawing} style={{ width: width * zoom, height: height * zoom }}>
            <div style={{ width, scale: String(zoom), transformOrigin: "0 0" }}>{children}</div>
          </div>
        </div>
      </div>
      <ActionIcon.Group
        className={classes.tools}
        orientation="vertical"
        bottom={20}
        left={12}
        style={{ gap: 0 }}
      >
        {buttons.map(({ label, Icon, to }) => (
          <ActionIcon
            key={label}
            variant="default"
            aria-label={label}
            title={label}
            onClick={() => zoomTo(to)}
          >
            <Icon size={14} />
          </ActionIcon>
        ))}
      </ActionIcon.Group>
    </section>
  );
}
