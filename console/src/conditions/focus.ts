// Moves the focus to a card, step or filter once it is rendered. They are marked with `data-node`.

/** `input`: the first empty input, which is opened; `handle`: the drag handle; `none`: only scroll. */
export type Focus = "input" | "handle" | "none";

export function reveal(id: string, focus: Focus): void {
  requestAnimationFrame(() => {
    const node = document.querySelector(`[data-node="${CSS.escape(id)}"]`);
    node?.scrollIntoView({ block: "nearest" });
    if (focus === "none") return;
    const input = focus === "input" && node?.querySelector<HTMLElement>("[data-unfilled]");
    (input || node?.querySelector<HTMLElement>("[data-handle]"))?.focus();
    if (input instanceof HTMLButtonElement) input.click();
  });
}
