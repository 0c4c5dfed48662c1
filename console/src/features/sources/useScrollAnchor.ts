// Keeps an open select at its place in the window while the page grows or shrinks above it.
import { useCallback } from "react";

const OPEN_SELECT = '[role="combobox"]:is([aria-expanded="true"], :active)';

function scrollParent({ parentElement: parent }: Element): Element | null {
  return !parent || getComputedStyle(parent).overflowY === "auto" ? parent : scrollParent(parent);
}

/**
 * Returns a ref for the element around the selects. A select that is pushed out of the window hides
 * its options, and the browser's own scroll anchoring is off at the top of a page.
 */
export function useScrollAnchor() {
  return useCallback((anchor: HTMLDivElement) => {
    const scroller = scrollParent(anchor);
    if (!scroller) return () => undefined;
    let top = 0;
    const remember = () => {
      top = anchor.getBoundingClientRect().top;
    };
    const observer = new ResizeObserver(() => {
      if (anchor.querySelector(OPEN_SELECT)) {
        scroller.scrollBy(0, anchor.getBoundingClientRect().top - top);
      }
      remember();
    });
    // The scroller itself keeps its size; what it contains is as tall as its content.
    for (const content of scroller.children) observer.observe(content);
    scroller.addEventListener("scroll", remember);
    anchor.addEventListener("focusin", remember);
    return () => {
      observer.disconnect();
      scroller.removeEventListener("scroll", remember);
      anchor.removeEventListener("focusin", remember);
    };
  }, []);
}
