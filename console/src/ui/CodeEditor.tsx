// CodeMirror as a controlled input, with completion and underlined problems.
import {
  acceptCompletion,
  autocompletion,
  closeBrackets,
  closeBracketsKeymap,
} from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { bracketMatching } from "@codemirror/language";
import { setDiagnostics } from "@codemirror/lint";
import { Compartment, EditorState, type Extension, Prec, Transaction } from "@codemirror/state";
import { EditorView, lineNumbers as gutter, placeholder as hint, keymap } from "@codemirror/view";
import { type RefObject, useEffect, useEffectEvent, useRef, useState } from "react";
import { editorTheme } from "./editorTheme";

/** `from` and `to` are UTF-16 offsets; `offsetOfByte` converts the server's. */
export interface EditorProblem {
  from: number;
  to: number;
  message: string;
}

interface Props {
  value: string;
  /** Without it, the editor is read-only. */
  onChange?(text: string): void;
  label: string;
  /** Must keep its identity between renders. */
  extensions?: Extension;
  /** Called for Ctrl+Enter. */
  onSubmit?(): void;
  problems?: readonly EditorProblem[];
  placeholder?: string;
  minHeight?: number;
  height?: number | string;
  lineNumbers?: boolean;
  viewRef?: RefObject<EditorView | null | undefined>;
}

export function offsetOfByte(text: string, bytes: number): number {
  return new TextDecoder().decode(new TextEncoder().encode(text).subarray(0, bytes)).length;
}

/** A list that scrolls must be focusable (WCAG 2.1.1), and CodeMirror has no option for that. */
const focusableCompletions = EditorView.updateListener.of(({ view }) =>
  view.dom.querySelector(".cm-tooltip-autocomplete > ul")?.setAttribute("tabindex", "0"),
);

export function CodeEditor(props: Props) {
  const {
    value,
    label,
    extensions,
    problems,
    placeholder,
    minHeight = 96,
    height,
    lineNumbers,
    viewRef,
  } = props;
  const readOnly = !props.onChange;
  const parent = useRef<HTMLDivElement>(null);
  const [view, setView] = useState<EditorView>();
  const [settings] = useState(() => new Compartment());
  const changed = useEffectEvent((text: string) => props.onChange?.(text));
  const submit = useEffectEvent(() => {
    props.onSubmit?.();
    return Boolean(props.onSubmit);
  });
  const initialText = useEffectEvent(() => value);

  useEffect(() => {
    const created = new EditorView({
      parent: parent.current ?? undefined,
      doc: initialText(),
      extensions: [
        history(),
        autocompletion({ icons: false }),
        focusableCompletions,
        closeBrackets(),
        bracketMatching(),
        // Tab only accepts a completion. Otherwise it leaves the editor, as everywhere else.
        Prec.high(
          keymap.of([
            { key: "Mod-Enter", run: () => submit() },
            { key: "Tab", run: acceptCompletion },
          ]),
        ),
        keymap.of([...closeBracketsKeymap, ...defaultKeymap, ...historyKeymap]),
        EditorView.lineWrapping,
        editorTheme,
        settings.of([]),
        EditorView.updateListener.of(({ docChanged, state, transactions }) => {
          const external = transactions.some((each) => each.annotation(Transaction.remote));
          if (docChanged && !external) changed(state.doc.toString());
        }),
      ],
    });
    setView(created);
    if (viewRef) viewRef.current = created;
    return () => created.destroy();
  }, [settings, viewRef]);

  useEffect(() => {
    view?.dispatch({
      effects: settings.reconfigure([
        extensions ?? [],
        lineNumbers ? gutter() : [],
        placeholder ? hint(placeholder) : [],
        EditorState.readOnly.of(readOnly),
        EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
      ]),
    });
  }, [view, settings, extensions, lineNumbers, placeholder, readOnly, label]);

  useEffect(() => {
    if (!view || view.composing || value === view.state.doc.toString()) return;
    view.dispatch({
      changes: { from: 0, to: view.state.doc.length, insert: value },
      annotations: Transaction.remote.of(true),
    });
  }, [view, value]);

  const problemsJson = JSON.stringify(problems ?? []);
  useEffect(() => {
    if (!view) return;
    const clamp = (offset: number) => Math.max(0, Math.min(offset, view.state.doc.length));
    const marks = (JSON.parse(problemsJson) as EditorProblem[]).map(({ from, to, message }) => ({
      from: clamp(from),
      to: clamp(Math.max(from, to)),
      message,
      severity: "error" as const,
    }));
    view.dispatch(setDiagnostics(view.state, marks));
  }, [view, problemsJson]);

  return (
    <div
      ref={parent}
      style={{
        display: "grid",
        gridTemplate: "minmax(0, 1fr) / minmax(0, 1fr)",
        minHeight,
        height,
      }}
    />
  );
}
