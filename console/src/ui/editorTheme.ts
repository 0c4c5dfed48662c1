// CodeMirror's look, in the console's tokens.
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { EditorView } from "@codemirror/view";
import { tags } from "@lezer/highlight";

export const editorTheme = [
  EditorView.theme({
    "&": {
      border: "1px solid var(--border-strong)",
      borderRadius: "var(--radius)",
      background: "var(--surface)",
      color: "var(--text)",
      fontSize: "13px",
    },
    "&.cm-focused": { outline: "none", borderColor: "var(--accent-text)" },
    ".cm-scroller": {
      flex: 1,
      borderRadius: "var(--radius)",
      fontFamily: "var(--mantine-font-family-monospace)",
      lineHeight: "22px",
    },
    ".cm-content": { padding: "8px 0", caretColor: "var(--text)" },
    ".cm-line": { padding: "0 12px" },
    ".cm-placeholder": { color: "var(--text-dimmed)" },
    ".cm-gutters": {
      border: "none",
      paddingLeft: "6px",
      background: "none",
      color: "var(--text-dimmed)",
    },
    "&.cm-focused .cm-matchingBracket": { background: "var(--accent-soft)" },
    ".cm-tooltip": {
      border: "1px solid var(--border)",
      borderRadius: "var(--radius)",
      overflow: "hidden",
      background: "var(--surface-raised)",
      boxShadow: "var(--shadow-overlay)",
    },
    ".cm-tooltip.cm-tooltip-autocomplete > ul": {
      fontFamily: "var(--mantine-font-family-monospace)",
    },
    ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { padding: "4px 10px", lineHeight: "20px" },
    ".cm-tooltip.cm-tooltip-autocomplete > ul > li[aria-selected]": {
      background: "var(--accent-soft)",
      color: "var(--accent-text)",
    },
    ".cm-completionDetail": {
      marginLeft: "12px",
      color: "var(--text-dimmed)",
      fontStyle: "normal",
    },
    ".cm-lintRange-error": {
      backgroundImage: "none",
      textDecoration: "underline wavy var(--danger)",
      textUnderlineOffset: "4px",
      textDecorationSkipInk: "none",
    },
  }),
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: [tags.keyword, tags.typeName, tags.bool, tags.null], color: "var(--accent-text)" },
      { tag: tags.string, color: "var(--success)" },
      { tag: tags.number, color: "var(--warning)" },
      { tag: tags.comment, color: "var(--text-dimmed)" },
    ]),
  ),
];
