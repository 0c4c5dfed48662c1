// The page of a saved or new slot: its editor, its report, and saving or deleting it.
import { Badge, Box, Button, Stack } from "@mantine/core";
import { useRef, useState } from "react";
import { refresh, useWrite } from "@/api";
import { deleteDocument } from "@/api/documents";
import { type Slot, SlotService } from "@/api/gen/tagma/slot/v1/slot_service_pb";
import { useSession } from "@/api/session";
import { useAdvanced } from "@/app/advanced";
import { go, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useDraft } from "@/features/delivery-form/useDraft";
import { useCommon } from "@/i18n";
import { CodeBlock } from "@/ui/CodeBlock";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { notify } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { PageTabs } from "@/ui/PageTabs";
import {
  type Draft,
  documentOf,
  draftOf,
  isComplete,
  isDraft,
  type SlotDocument,
  slotName,
  titleOf,
} from "./draft";
import { Editor } from "./Editor";
import { useCanDefine } from "./queries";
import { Report } from "./Report";
import { useT } from "./texts";

function DeleteButton({ slot }: { slot: Slot }) {
  const t = useT();
  const common = useCommon();
  const [opened, setOpened] = useState(false);
  async function remove() {
    await deleteDocument("slot", slot);
    go(paths.slots(), { replace: true });
  }
  return (
    <>
      <Button variant="default" onClick={() => setOpened(true)}>
        {common("delete")}
      </Button>
      <ConfirmDialog
        danger
        opened={opened}
        title={t("delete", { name: titleOf(slot) })}
        confirmLabel={common("delete")}
        onConfirm={remove}
        onClose={() => setOpened(false)}
      >
        {t("delete.note")}
      </ConfirmDialog>
    </>
  );
}

/** A saved slot, or else the document with which a new one starts. */
export function SlotPage({ listed, start }: { listed?: Slot; start?: SlotDocument }) {
  const [t, common, { can }, advanced] = [useT(), useCommon(), useSession(), useAdvanced()];
  const save = useWrite(SlotService.method.saveSlot);
  // The list is older than a save until it has been reloaded.
  const [written, setWritten] = useState<Slot>();
  const saved = listed && written && written.revision > listed.revision ? written : listed;
  const isFromRepository = saved?.origin === "repository";
  const editable = useCanDefine() && !isFromRepository;
  const [stored, setEdited] = useDraft<Draft | undefined>(undefined, isDraft);
  // A link must not make this page save another slot.
  const isOwn = saved ? stored?.slot === saved.name : stored?.revision === "0";
  const edited = editable && isOwn ? stored : undefined;
  const draft = edited ?? draftOf(saved ? JSON.parse(saved.json) : start, saved?.revision ?? 0n);
  const [checked, setChecked] = useState(false);
  const top = useRef<HTMLDivElement>(null);
  const [chosen, setTab] = useFragment("tab", "offers");
  const tabs = [
    { value: "offers", label: t("offers") },
    ...(can("deliver") ? [{ value: "report", label: t("report") }] : []),
    ...(advanced ? [{ value: "yaml", label: "YAML" }] : []),
  ];
  const tab = saved && tabs.some(({ value }) => value === chosen) ? chosen : "offers";
  const title = saved ? titleOf(saved) : t("new");
  const json = JSON.stringify(documentOf(draft));

  // The save button stays in view, but errors appear at the top of a long form.
  const revealErrors = () => top.current?.scrollIntoView({ block: "center" });
  function submit() {
    setChecked(true);
    if (!slotName(draft) || !isComplete(draft)) return revealErrors();
    save.mutate(
      { json, revision: BigInt(draft.revision) },
      {
        onError: revealErrors,
        onSuccess({ slot }) {
          // The revision is the index of the write, which a follower's list may not include yet.
          refresh(slot?.revision);
          notify(t("saved"));
          if (!saved) return go(paths.slot(slot?.name ?? ""), { replace: true });
          setWritten(slot);
          setEdited(undefined);
        },
      },
    );
  }
  function discard() {
    setEdited(undefined);
    save.reset();
    refresh();
  }
  const failure = save.variables?.json === json ? save.error : null;
  const problem = checked && !isComplete(draft) ? t("incomplete") : failure;
  const readOnlyNote = t(isFromRepository ? "readOnly.repository" : "readOnly.role");
  return (
    <Page
      title={title}
      parent={{ label: t("title"), to: paths.slots() }}
      badges={saved && edited && <Badge color="yellow">{t("unsaved")}</Badge>}
      description={editable ? undefined : readOnlyNote}
      tabs={saved && <PageTabs value={tab} onChange={setTab} tabs={tabs} />}
      actions={
        editable && (
          <>
            {saved && !edited && <DeleteButton slot={saved} />}
            {saved && edited && (
              <Button variant="default" onClick={discard}>
                {t("discard")}
              </Button>
            )}
            <Button disabled={saved && !edited} loading={save.isPending} onClick={submit}>
              {common("save")}
            </Button>
          </>
        )
      }
    >
      <Stack pos="relative">
        <Box ref={top} pos="absolute" top={0} />
        <ErrorNotice error={problem} />
        {tab === "offers" && (
          <Editor
            key={draft.revision}
            {...{ draft, checked, editable }}
            set={(part) => setEdited({ ...draft, ...part })}
            unchanged={edited ? undefined : saved?.name}
          />
        )}
        {saved && tab === "report" && <Report name={saved.name} title={title} />}
        {saved && tab === "yaml" && <CodeBlock>{saved.yaml}</CodeBlock>}
      </Stack>
    </Page>
  );
}
