// Names an analysis and saves it as a view.
import { Alert, Button, Group, Modal, Stack, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { problemOf, refresh, write } from "@/api";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { setFragment } from "@/app/navigation";
import { nameFrom } from "@/features/audience-builder/document";
import { useCommon, useLanguage } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { CodeBlock } from "@/ui/CodeBlock";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { notify } from "@/ui/notify";
import { useFocusRestore } from "@/ui/useFocusRestore";
import type { FormKeys, ViewKeys } from "./analysis";
import { useT } from "./texts";
import type { SavedView } from "./useDraft";

interface Props {
  keysOfForm(): Promise<FormKeys>;
  /** Absent: creates a view. */
  replaced?: SavedView;
  isOvertaken: boolean;
  taken: string[];
  onClose(): void;
}

export function SaveViewDialog({ keysOfForm, replaced, isOvertaken, taken, onClose }: Props) {
  const [t, common, f, language] = [useT(), useCommon(), useFormat(), useLanguage()];
  const [title, setTitle] = useState(replaced?.title ?? "");
  const [description, setDescription] = useState(replaced?.keys.description ?? "");
  const [submitted, setSubmitted] = useState(false);
  useFocusRestore(true);
  const name = replaced?.keys.view ?? nameFrom(title);

  const save = useMutation({
    async mutationFn() {
      const keys: ViewKeys = {
        ...replaced?.keys,
        ...(await keysOfForm()),
        view: name,
        display:
          title === replaced?.title
            ? replaced.keys.display
            : { ...replaced?.keys.display, [language]: title.trim() },
        description: description.trim() || undefined,
      };
      const edit = { json: JSON.stringify(keys), revision: replaced?.document.revision ?? 0n };
      await write(CatalogService.method.apply, { edits: [edit] });
    },
    onSuccess() {
      notify(t("saved", { name: title.trim() }));
      setFragment({ view: name, form: undefined, revision: undefined });
      onClose();
    },
    // Reading again shows the other user's version, or that the name is now in use.
    onError: (error) => problemOf(error).kind === "conflict" && refresh(),
  });
  const saving = save.isPending || save.isSuccess;
  const isTaken = !replaced && !saving && taken.includes(name);
  const isNamed = title.trim() !== "" && name !== "";
  const conflict = isOvertaken && !saving ? replaced?.document : undefined;

  function submit(event: FormEvent) {
    event.preventDefault();
    setSubmitted(true);
    if (isNamed && !isTaken && !saving) save.mutate();
  }
  return (
    <Modal opened onClose={onClose} title={t("save")} size={conflict ? 600 : undefined}>
      <Stack component="form" onSubmit={submit}>
        <TextInput
          data-autofocus
          label={common("name")}
          maxLength={100}
          value={title}
          error={isTaken ? t("name.taken") : submitted && !isNamed && t("name.missing")}
          onChange={(event) => setTitle(event.currentTarget.value)}
        />
        <TextInput
          label={common("description")}
          value={description}
          onChange={(event) => setDescription(event.currentTarget.value)}
        />
        {conflict && (
          <Alert color="yellow" title={t("conflict", { time: f.time(conflict.changedUnixUs) })}>
            <CodeBlock>{conflict.yaml}</CodeBlock>
          </Alert>
        )}
        <ErrorNotice
          error={
            save.error && (conflict || isTaken) && problemOf(save.error).kind === "conflict"
              ? undefined
              : save.error
          }
        />
        <Group gap="xs" justify="flex-end">
          <Button variant="default" onClick={onClose}>
            {common("cancel")}
          </Button>
          <Button type="submit" loading={saving}>
            {conflict ? t("overwrite") : common("save")}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
