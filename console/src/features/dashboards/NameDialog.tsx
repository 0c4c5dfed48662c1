// Names a new dashboard, or renames one.
import { Button, Group, Modal, Stack, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { nameFrom } from "@/features/audience-builder/document";
import { useCommon, useLanguage } from "@/i18n";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { useFocusRestore } from "@/ui/useFocusRestore";
import { changeDashboard, createDashboard, type Dashboard, useViews } from "./store";
import { useT } from "./texts";
import type { Tile } from "./tiles";

/** Leaves room for a number within the 64 bytes of a name. */
const STEM_CHARACTERS = 15;

interface Props {
  heading: string;
  /** Absent: creates a dashboard with `tiles`. */
  renamed?: Dashboard;
  tiles?: Tile[];
  onSaved?(name: string, title: string): void;
  onClose(): void;
}

function freeName(title: string, taken: string[]): string {
  const wanted = nameFrom(title) || "dashboard";
  const stem = [...wanted].slice(0, STEM_CHARACTERS).join("");
  let name = wanted;
  for (let number = 2; taken.includes(name); number += 1) name = `${stem}_${number}`;
  return name;
}

export function NameDialog({ heading, renamed, tiles = [], onSaved, onClose }: Props) {
  const [t, common, language] = [useT(), useCommon(), useLanguage()];
  const { views, dashboards } = useViews();
  const [typed, setTyped] = useState(renamed?.title ?? "");
  const [description, setDescription] = useState(renamed?.keys.description ?? "");
  const [submitted, setSubmitted] = useState(false);
  useFocusRestore(true);
  const title = typed.trim();

  const save = useMutation({
    async mutationFn() {
      const [display, described] = [{ [language]: title }, description.trim() || undefined];
      if (renamed) {
        // Only what the user changed is written, because another user may have changed the rest.
        await changeDashboard(renamed.name, (stored) => ({
          ...stored,
          ...(title !== renamed.title && { display: { ...stored.display, ...display } }),
          ...(described !== renamed.keys.description && { description: described }),
        }));
        return renamed.name;
      }
      const taken = views.map(({ name }) => name);
      const view = freeName(title, taken);
      await createDashboard({ view, display, description: described, tiles });
      return view;
    },
    onSuccess(name) {
      onClose();
      onSaved?.(name, title);
    },
  });
  const saving = save.isPending || save.isSuccess;
  const isTaken =
    !saving && title !== renamed?.title && dashboards.some((other) => other.title === title);

  function submit(event: FormEvent) {
    event.preventDefault();
    setSubmitted(true);
    if (title && !isTaken && !saving) save.mutate();
  }
  return (
    <Modal opened onClose={onClose} title={heading}>
      <Stack component="form" onSubmit={submit}>
        <TextInput
          data-autofocus
          label={common("name")}
          placeholder={t("name.example")}
          maxLength={100}
          value={typed}
          error={isTaken ? t("name.taken") : submitted && !title && t("name.missing")}
          onChange={(event) => setTyped(event.currentTarget.value)}
        />
        <TextInput
          label={common("description")}
          value={description}
          onChange={(event) => setDescription(event.currentTarget.value)}
        />
        <ErrorNotice error={save.error} />
        <Group gap="xs" justify="flex-end">
          <Button variant="default" onClick={onClose}>
            {common("cancel")}
          </Button>
          <Button type="submit" loading={saving}>
            {common("save")}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
