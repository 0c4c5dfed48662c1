// Mantine returns the focus when a dialog closes, but not when an open one is unmounted.
import { useEffect } from "react";

export function useFocusRestore(opened: boolean): void {
  useEffect(() => {
    const opener = document.activeElement;
    if (!opened || !(opener instanceof HTMLElement)) return;
    return () => {
      if (document.activeElement === document.body) opener.focus({ preventScroll: true });
    };
  }, [opened]);
}
