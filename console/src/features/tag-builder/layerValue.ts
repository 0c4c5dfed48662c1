// The value of a layer. The form holds it as one string, which for a set is a JSON list.
import type { Formats } from "@/i18n/format";
import type { RuleValue } from "../tags/document";

export function typedValue(value: RuleValue): string {
  if (!Array.isArray(value)) return String(value);
  return value.length > 0 ? JSON.stringify(value) : "";
}

export function elementsOf(typed: string): string[] {
  try {
    const parsed: unknown = JSON.parse(typed);
    if (Array.isArray(parsed)) return parsed.map(String);
  } catch {
    // Anything else is a single element.
  }
  return typed ? [typed] : [];
}

export const ruleValue = (kind: string, typed: string): RuleValue =>
  kind === "set" ? elementsOf(typed) : typed.trim();

export const valueWords = (f: Formats, kind: string, typed: string) =>
  kind === "set" ? f.list(elementsOf(typed)) : f.value(kind, typed);
