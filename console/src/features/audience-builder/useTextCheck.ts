// Parses and counts the expression text shortly after each keystroke.
import { useDebouncedValue } from "@mantine/hooks";
import { everybody, type People } from "@/api/people";
import { TYPING_PAUSE_MS } from "@/conditions/context";
import { useCounts } from "@/conditions/counts";
import { useParsed } from "@/conditions/language";

export function useTextCheck(typed: string, timezone: string | undefined) {
  const [text] = useDebouncedValue(typed, TYPING_PAUSE_MS);
  const people: People = text.trim() ? { expr: text } : { tree: everybody };
  const total = useCounts([people], { timezone });
  const { data } = useParsed(text);
  const outcome = data?.text === text ? data.outcome : undefined;
  return {
    /** The text that the other fields describe. */
    text,
    people,
    total,
    result: total.data?.of(people),
    syntaxError: outcome?.case === "error" ? outcome.value : undefined,
    /** The tree of the last text that was parsed, if that was valid. */
    tree: data?.outcome.case === "tree" ? data.outcome.value : undefined,
  };
}
