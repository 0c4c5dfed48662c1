// The SQL screen: tables on the left, the editor above its result.
import type { CompletionContext } from "@codemirror/autocomplete";
import { PostgreSQL, sql as sqlLanguage } from "@codemirror/lang-sql";
import type { EditorView } from "@codemirror/view";
import { Button, Group, SegmentedControl, Text, UnstyledButton } from "@mantine/core";
import { Play, Square } from "lucide-react";
import { useMemo, useRef, useState } from "react";
import { useSession } from "@/api/session";
import { Link, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useCommon } from "@/i18n";
import { CodeEditor } from "@/ui/CodeEditor";
import { Page } from "@/ui/Page";
import { ExportMenu, Result } from "./Result";
import { SavedQueries, SaveQueryDialog } from "./SavedQueries";
import { SchemaTree } from "./SchemaTree";
import classes from "./Sql.module.css";
import { quoted, type Relation, useRelations } from "./schema";
import { useT } from "./texts";
import { useQueryRun } from "./useQueryRun";

function language(relations: Relation[]) {
  const completions = ({ columns }: Relation) =>
    columns.map(({ name, label, type }) => ({
      label: name,
      apply: quoted(name),
      detail: label === name ? type : label,
    }));
  const schema = Object.fromEntries(
    relations.map((relation) => [relation.name, completions(relation)]),
  );
  const support = sqlLanguage({ dialect: PostgreSQL, schema, upperCaseKeywords: true });
  // The language completes a column only after `table.`; this adds those of every table in the text.
  const columns = support.language.data.of({
    autocomplete(context: CompletionContext) {
      const word = context.matchBefore(/[\p{L}\d_.]+/u);
      if (!word || word.text.includes(".") || context.tokenBefore(["String", "LineComment"]))
        return null;
      const words = new Set(
        context.state.doc
          .toString()
          .toLowerCase()
          .match(/[\p{L}\d_]+/gu),
      );
      const used = relations.filter(({ name }) => words.has(name));
      return {
        from: word.from,
        options: (used.length > 0 ? used : relations).flatMap(completions),
      };
    },
  });
  return [support, columns];
}

function example(relations: Relation[]): string {
  const tag = relations[0]?.columns.find(({ type }) => type === "category");
  if (!tag) return "SELECT count(*) AS people FROM people";
  const name = quoted(tag.name);
  return `SELECT ${name}, count(*) AS people\nFROM people\nGROUP BY ${name}\nORDER BY people DESC`;
}

function History({ queries, onOpen }: { queries: string[]; onOpen(sql: string): void }) {
  const t = useT();
  return (
    <div className={classes.scroll}>
      {queries.length === 0 && (
        <Text c="dimmed" p="xs">
          {t("history.none")}
        </Text>
      )}
      {queries.map((sql) => (
        <UnstyledButton key={sql} className={classes.row} onClick={() => onOpen(sql)}>
          <span className={classes.query}>{sql.length > 120 ? `${sql.slice(0, 120)}…` : sql}</span>
        </UnstyledButton>
      ))}
    </div>
  );
}

export default function Screen() {
  const [t, common, { can }, relations] = [useT(), useCommon(), useSession(), useRelations()];
  const [text, setText] = useFragment("sql");
  const [side, setSide] = useFragment("side", "tables");
  const [saving, setSaving] = useState(false);
  const { state, history, run, cancel } = useQueryRun();
  const view = useRef<EditorView>(null);
  const extensions = useMemo(() => language(relations), [relations]);
  const isEmpty = text.trim() === "";
  // Back returns to the text that was replaced.
  const open = (sql: string) => setText(sql, { push: true });

  function submit() {
    const editor = view.current?.state;
    const selected = editor?.sliceDoc(editor.selection.main.from, editor.selection.main.to).trim();
    if (!isEmpty) void run(selected || text.trim());
  }
  function insert(name: string) {
    view.current?.dispatch(view.current.state.replaceSelection(quoted(name)));
    view.current?.focus();
  }
  function runExample() {
    open(example(relations));
    void run(example(relations));
  }

  const actions = (
    <>
      {can("define") && !isEmpty && (
        <Button
          component={Link}
          to={paths.tagBuilder({ sql: text })}
          variant="default"
          title={t("saveAsTag.hint")}
        >
          {t("saveAsTag")}
        </Button>
      )}
      {can("define_segments") && (
        <Button variant="default" disabled={isEmpty} onClick={() => setSaving(true)}>
          {common("save")}
        </Button>
      )}
    </>
  );
  return (
    <Page title="SQL" fill actions={actions}>
      <div className={classes.screen}>
        <div className={classes.side}>
          <SegmentedControl
            aria-label={t("panel")}
            value={side}
            onChange={setSide}
            data={(["tables", "saved", "history"] as const).map((value) => ({
              value: value as string,
              label: t(value),
            }))}
          />
          {side === "saved" ? (
            <SavedQueries onOpen={open} />
          ) : side === "history" ? (
            <History queries={history} onOpen={open} />
          ) : (
            <SchemaTree relations={relations} onInsert={insert} />
          )}
        </div>
        <div className={classes.work}>
          <div className={classes.editor}>
            <CodeEditor
              label={t("editor")}
              placeholder={t("placeholder")}
              value={text}
              onChange={setText}
              onSubmit={submit}
              extensions={extensions}
              viewRef={view}
              height="100%"
              lineNumbers
            />
          </div>
          <Group gap="sm" px="md" py="sm">
            {state.status === "running" ? (
              <Button variant="default" leftSection={<Square size={14} />} onClick={cancel}>
                {common("cancel")}
              </Button>
            ) : (
              <Button leftSection={<Play size={14} />} disabled={isEmpty} onClick={submit}>
                {t("run")}
              </Button>
            )}
            <Text size="xs" c="dimmed" mr="auto">
              {t("run.hint")}
            </Text>
            {state.status === "done" && <ExportMenu result={state.result} />}
          </Group>
          <Result state={state} onExample={runExample} />
        </div>
      </div>
      {saving && <SaveQueryDialog sql={text} onClose={() => setSaving(false)} />}
    </Page>
  );
}
