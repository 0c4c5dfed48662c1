// A form's state, which follows into the URL so that a reload loses nothing.
import { useEffect, useState } from "react";
import { useFragmentJson } from "@/app/navigation";
import type { Check } from "@/features/deliveries/spec";

/** Browsers limit how often a page may change its URL. */
const PAUSE_MS = 200;

/** Starts with the fragment's key `draft`, if that is valid. */
export function useDraft<T>(initial: T, isValid: Check): [T, (draft: T) => void] {
  const [stored, store] = useFragmentJson<T | undefined>("draft", undefined, isValid);
  const [edited, setEdited] = useState(stored);
  useEffect(() => {
    const timer = setTimeout(() => store(edited), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [edited, store]);
  return [edited ?? initial, setEdited];
}
