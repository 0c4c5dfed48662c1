// The sizes of elements, which are known before they are first painted.
import { useCallback, useState } from "react";

export interface Size {
  width: number;
  height: number;
}

/** The returned ref measures an element under the name in its `data-measure`. */
export function useSizes() {
  const [sizes, setSizes] = useState<ReadonlyMap<string, Size>>(new Map());
  const ref = useCallback((element: HTMLElement | null) => {
    if (!element) return;
    const measure = () => {
      const { offsetWidth: width, offsetHeight: height, dataset } = element;
      const name = dataset.measure ?? "";
      setSizes((known) =>
        known.get(name)?.width === width && known.get(name)?.height === height
          ? known
          : new Map(known).set(name, { width, height }),
      );
    };
    measure();
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return [sizes, ref] as const;
}
