// The page of an analysis: saved views in the header, the form on the left, the result on the right.
import { ActionIcon, Badge, Button, Menu, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { Check, ChevronDown, Ellipsis, Plus, SearchX } from "lucide-react";
import { type ReactNode, useId, useState } from "react";
import { deleteDocument } from "@/api/documents";
import { useSession } from "@/api/session";
import { PinButton } from "@/features/dashboards/PinButton";
import { PinnedNote } from "@/features/dashboards/PinnedNote";
import { useCommon } from "@/i18n";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import classes from "./Analysis.module.css";
import type { Analysis } from "./analysis";
import { SaveViewDialog } from "./SaveViewDialog";
import { useT } from "./texts";
import { type Draft, openView, useDraft } from "./useDraft";

const TYPING_PAUSE_MS = 120;

export interface FormProps<Form> {
  form: Form;
  onChange(form: Form): void;
}

interface Props<Form> {
  analysis: Analysis<Form>;
  title: string;
  editor(props: FormProps<Form>): ReactNode;
  result(props: FormProps<Form>): ReactNode;
}

export function AnalysisPage<Form>({ analysis, title, editor, result }: Props<Form>) {
  const t = useT();
  const draft = useDraft(analysis);
  const { form, view } = draft;
  const [settled = form] = useDebouncedValue(form, TYPING_PAUSE_MS);
  return (
    <Page
      fill
      title={view?.title ?? title}
      description={inOneLanguage(view?.keys.description)}
      parent={view && { label: title, to: `/${analysis.kind}` }}
      badges={view && draft.isEdited && <Badge color="yellow">{t("edited")}</Badge>}
      actions={<Actions analysis={analysis} draft={draft} />}
    >
      {form && settled ? (
        <div className={classes.panes}>
          <section className={classes.form} aria-label={t("form")}>
            {editor({ form, onChange: (next) => draft.setForm(next) })}
          </section>
          <section
            className={classes.result}
            aria-label={t("result")}
            aria-busy={settled !== form}
            // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
            tabIndex={0}
          >
            {result({ form: settled, onChange: (next) => draft.setForm(next, { push: true }) })}
          </section>
        </div>
      ) : (
        <Unavailable draft={draft} />
      )}
    </Page>
  );
}

function Unavailable<Form>({ draft: { view, name, saved, documents } }: { draft: Draft<Form> }) {
  const t = useT();
  if (view) return <Loaded query={saved}>{() => null}</Loaded>;
  const action = (
    <Button variant="default" onClick={() => openView()}>
      {t("new")}
    </Button>
  );
  return (
    <Loaded query={documents}>
      {() =>
        !documents.isPlaceholderData && (
          <Empty icon={SearchX} title={t("missing", { name })} action={action} />
        )
      }
    </Loaded>
  );
}

function Actions<Form>({ analysis, draft }: { analysis: Analysis<Form>; draft: Draft<Form> }) {
  const [t, common] = [useT(), useCommon()];
  const mayDefine = useSession().can("define_segments");
  const [dialog, setDialog] = useState<"save" | "copy" | "delete">();
  const close = () => setDialog(undefined);
  const { form, view } = draft;
  const own = view?.document.origin === "console" ? view : undefined;
  const complete = form !== undefined && analysis.isComplete(form);

  async function remove() {
    if (own) await deleteDocument("view", own.document);
    openView();
  }
  return (
    <>
      <ViewMenu draft={draft} />
      <PinButton tile={view && !draft.isEdited ? { view: view.document.name } : undefined} />
      {mayDefine && own && (
        <Menu>
          <Menu.Target>
            <ActionIcon aria-label={common("more")}>
              <Ellipsis size={16} />
            </ActionIcon>
          </Menu.Target>
          <Menu.Dropdown>
            <Menu.Item disabled={!complete} onClick={() => setDialog("copy")}>
              {t("saveAs")}
            </Menu.Item>
            <Menu.Item color="red" onClick={() => setDialog("delete")}>
              {common("delete")}
            </Menu.Item>
          </Menu.Dropdown>
        </Menu>
      )}
      {mayDefine && (
        <Button disabled={!complete} onClick={() => setDialog("save")}>
          {t(view && !own ? "saveAs" : "save")}
        </Button>
      )}
      {form && (dialog === "save" || dialog === "copy") && (
        <SaveViewDialog
          keysOfForm={() => analysis.toView(form)}
          replaced={dialog === "save" ? own : undefined}
          isOvertaken={draft.isOvertaken}
          taken={draft.taken}
          onClose={close}
        />
      )}
      <ConfirmDialog
        opened={dialog === "delete"}
        onClose={close}
        title={t("delete.title", { name: own?.title })}
        confirmLabel={common("delete")}
        danger
        onConfirm={remove}
      >
        {t("delete.note")}
        <PinnedNote tiles={[{ view: own?.document.name }]} />
      </ConfirmDialog>
    </>
  );
}

function ViewMenu<Form>({ draft: { views, view: current, documents } }: { draft: Draft<Form> }) {
  const t = useT();
  return (
    <Menu width={280}>
      <Menu.Target>
        <Button variant="default" rightSection={<ChevronDown size={14} />}>
          {t("views")}
        </Button>
      </Menu.Target>
      <Menu.Dropdown mah="60vh" style={{ overflowY: "auto" }}>
        <Menu.Item leftSection={<Plus size={14} />} onClick={() => openView()}>
          {t("new")}
        </Menu.Item>
        <Menu.Divider />
        <ErrorNotice error={documents.error} />
        {documents.data && views.length === 0 && <Menu.Item disabled>{t("noViews")}</Menu.Item>}
        {views.map((view) => (
          <Menu.Item
            key={view.document.name}
            aria-current={view === current || undefined}
            rightSection={view === current && <Check size={14} />}
            onClick={() => openView(view.document.name)}
          >
            <Text span lineClamp={2} style={{ overflowWrap: "anywhere" }}>
              {view.title}
            </Text>
          </Menu.Item>
        ))}
      </Menu.Dropdown>
    </Menu>
  );
}

/** A titled part of the form. */
export function FormPart({
  title,
  hint,
  children,
}: {
  title: string;
  hint?: string;
  children: ReactNode;
}) {
  const id = useId();
  return (
    // biome-ignore lint/a11y/useSemanticElements: a fieldset's legend cannot take part in the layout
    <div className={classes.part} role="group" aria-labelledby={id}>
      <div>
        <Text id={id} fw={600}>
          {title}
        </Text>
        {hint && (
          <Text size="xs" c="dimmed">
            {hint}
          </Text>
        )}
      </div>
      {children}
    </div>
  );
}

/** Says that the result does not reflect the whole form. */
export function IncompleteNote() {
  return (
    <Text c="yellow" role="status">
      {useT()("incomplete")}
    </Text>
  );
}
