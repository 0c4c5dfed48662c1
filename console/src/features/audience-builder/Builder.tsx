// The builder's panes: palette, cards or text, and the result.
import { ActionIcon, Alert, Button, SegmentedControl, Tooltip } from "@mantine/core";
import { useHotkeys } from "@mantine/hooks";
import { MousePointerClick, Redo2, Undo2 } from "lucide-react";
import { lazy, Suspense, useEffect, useState } from "react";
import { call } from "@/api";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { textOf } from "@/api/people";
import { paths } from "@/app/paths";
import { emptyGroup, toExpression } from "@/conditions";
import { ConditionScope } from "@/conditions/ConditionScope";
import { Cards } from "@/conditions/cards/Cards";
import type { Change } from "@/conditions/context";
import { nodeTree } from "@/conditions/model/toTree";
import { Picker } from "@/conditions/picker/Picker";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { notifyError } from "@/ui/notify";
import { Page } from "@/ui/Page";
import classes from "./Builder.module.css";
import type { SavedAudience } from "./document";
import {
  type Draft,
  record,
  redo,
  startHistory,
  undo,
  withCards,
  withParsedText,
  withText,
} from "./draft";
import { CardResults, TextResults } from "./Results";
import { SaveButtons } from "./SaveButtons";
import { useT } from "./texts";
import { breakLines, hasComments } from "./tokens";

const TextEditor = lazy(() => import("./TextEditor"));

/** Browsers limit how often a page may rewrite its URL. */
const URL_TYPING_PAUSE_MS = 300;
/** After a click, the count is painted before the router does its work. */
const URL_CLICK_PAUSE_MS = 100;
const NO_CARDS = emptyGroup();

interface Props {
  initial: Draft;
  saved?: SavedAudience;
  brokenLink: boolean;
  onChange(draft: Draft): void;
}

/** The draft in the other view, or undefined if its text has a syntax error. */
async function switched(draft: Draft): Promise<Draft | undefined> {
  if (draft.mode === "cards") {
    const print = async () =>
      nodeTree(draft.cards) ? breakLines(await textOf({ tree: toExpression(draft.cards) })) : "";
    return { ...draft, mode: "text", text: draft.text ?? (await print()) };
  }
  if (!draft.textEdited) return { ...draft, mode: "cards", text: draft.text || undefined };
  if (!draft.text?.trim()) return withParsedText(draft, undefined);
  const { outcome } = await call(SegmentService.method.parse, { expr: draft.text });
  return outcome.case === "tree" ? withParsedText(draft, outcome.value) : undefined;
}

export function Builder({ initial, saved, brokenLink, onChange }: Props) {
  const [t, f] = [useT(), useFormat()];
  const [history, setHistory] = useState(() => startHistory(initial));
  const { present: draft, typing } = history;
  const inText = draft.mode === "text";
  const timezone = saved?.keys.timezone;
  const edit = (change: (current: Draft) => Draft, how?: Change) =>
    setHistory((current) => record(current, change(current.present), how));

  const touched = draft !== initial || history.future.length > 0;
  useEffect(() => {
    if (!touched) return;
    const timer = setTimeout(
      () => onChange(draft),
      typing ? URL_TYPING_PAUSE_MS : URL_CLICK_PAUSE_MS,
    );
    return () => clearTimeout(timer);
  }, [draft, typing, touched, onChange]);

  // Inside a text field these keys undo the typing, so `useHotkeys` leaves them alone there.
  useHotkeys([
    ["mod+z", () => setHistory(undo)],
    ["mod+shift+z", () => setHistory(redo)],
    ["mod+y", () => setHistory(redo)],
  ]);

  async function switchMode() {
    const next = await switched(draft);
    if (!next) throw new Error(t("text.fixFirst"));
    // A change made while the server converted the draft wins over the conversion.
    setHistory((current) =>
      current.present === draft ? { ...current, present: next, typing: undefined } : current,
    );
  }

  const toolbar = (
    <div className={classes.toolbar}>
      <SegmentedControl
        aria-label={t("mode")}
        size="xs"
        mr="auto"
        value={draft.mode}
        data={(["cards", "text"] as const).map((value) => ({ value, label: t(`mode.${value}`) }))}
        onChange={() => switchMode().catch(notifyError)}
      />
      {(
        [
          ["undo", Undo2, undo, history.past],
          ["redo", Redo2, redo, history.future],
        ] as const
      ).map(([name, Icon, step, steps]) => (
        <Tooltip key={name} label={t(name)}>
          <ActionIcon
            variant="subtle"
            color="gray"
            bg={steps.length ? undefined : "none"}
            opacity={steps.length ? 1 : 0.4}
            aria-label={t(name)}
            disabled={!steps.length}
            onClick={() => setHistory(step)}
          >
            <Icon size={16} />
          </ActionIcon>
        </Tooltip>
      ))}
      {!inText && draft.cards.items.length > 0 && (
        <Button
          variant="subtle"
          color="gray"
          size="compact-sm"
          fw={400}
          onClick={() => edit((current) => withCards(current, emptyGroup()))}
        >
          {t("clear")}
        </Button>
      )}
    </div>
  );
  const notices = [
    brokenLink && !touched && t("brokenLink"),
    saved && !saved.editable && t("repository"),
    !inText && hasComments(draft.text ?? "") && t("comments"),
  ].map(
    (notice) =>
      notice && (
        <Alert key={notice} color="yellow" mt="xs" py="xs">
          {notice}
        </Alert>
      ),
  );
  const name = saved && f.name({ name: saved.keys.segment, display: saved.keys.display });

  return (
    <ConditionScope
      value={inText ? NO_CARDS : draft.cards}
      onChange={(cards, how) => edit((current) => withCards(current, cards), how)}
      totals
      timezone={timezone}
    >
      <Page
        fill
        title={name ? t(saved.editable ? "title.edit" : "title.copy", { name }) : t("title")}
        parent={{ label: t("audiences"), to: paths.audiences() }}
        actions={<SaveButtons draft={draft} saved={saved} />}
      >
        <div className={classes.frame}>
          <div className={classes.panes} data-mode={draft.mode}>
            {!inText && (
              <section className={classes.palette} aria-label={t("palette")}>
                <Picker palette />
              </section>
            )}
            <div className={classes.middle}>
              {toolbar}
              <div className={classes.canvas}>
                {notices}
                {inText ? (
                  <Suspense>
                    <TextEditor
                      draft={draft}
                      timezone={timezone}
                      onChange={(text) =>
                        edit((current) => withText(current, text), { typing: "text" })
                      }
                    />
                  </Suspense>
                ) : (
                  <Cards group={draft.cards} />
                )}
                {!inText && draft.cards.items.length === 0 && (
                  <Empty
                    icon={MousePointerClick}
                    title={t("empty.title")}
                    description={t("empty.description")}
                  />
                )}
              </div>
            </div>
            {inText ? (
              <TextResults text={draft.text ?? ""} timezone={timezone} />
            ) : (
              <CardResults timezone={timezone} />
            )}
          </div>
        </div>
      </Page>
    </ConditionScope>
  );
}
