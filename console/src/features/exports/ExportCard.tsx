// One scheduled export: its state, its actions and its snapshots.
import { Badge, Button, Checkbox, Group, Text } from "@mantine/core";
import { useState } from "react";
import { useWrite, write } from "@/api";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import {
  type ExportError,
  type ScheduledExport,
  ScheduledExportService,
} from "@/api/gen/tagma/export/v1/scheduled_export_service_pb";
import { useSession } from "@/api/session";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { useT } from "./texts";

const { controlScheduledExport } = ScheduledExportService.method;

const STATES = [
  { id: "waiting", color: "green", actions: ["run", "pause"] },
  { id: "running", color: "green", actions: ["pause"] },
  { id: "failing", color: "red", actions: ["run", "pause"] },
  { id: "paused", color: "gray", actions: ["resume"] },
  { id: "deleting", color: "gray", actions: [] },
  { id: "restored", color: "yellow", actions: [] },
] as const;

function Failure({ error }: { error: ExportError | undefined }) {
  const f = useFormat();
  const messageText = useMessageText();
  if (!error) return null;
  return (
    <Text c="var(--danger)" px="md" py="xs">
      {f.time(error.timeUnixUs)} · {messageText(error.message, error.detail)}
    </Text>
  );
}

function Snapshots({ item: { name, snapshots } }: { item: ScheduledExport }) {
  const t = useT();
  const f = useFormat();
  if (snapshots.length === 0) return <Empty title={t("snapshots.none")} />;
  return (
    <DataTable
      label={t("snapshots", { name })}
      rows={snapshots}
      rowKey={({ location }) => location}
      maxHeight={320}
      columns={[
        { key: "time", header: t("time"), cell: (one) => f.time(one.asOfUnixUs) },
        { key: "people", header: t("people"), align: "right", cell: (one) => f.number(one.people) },
        {
          key: "omitted",
          header: t("omitted"),
          align: "right",
          cell: (one) => f.number(one.omittedPeople),
        },
        { key: "size", header: t("size"), align: "right", cell: (one) => f.bytes(one.sizeBytes) },
        { key: "expires", header: t("expires"), cell: (one) => f.time(one.expiresUnixUs) },
        {
          key: "location",
          header: t("location"),
          cell: ({ location, skippedSegments }) => (
            <>
              {location}
              {skippedSegments.length > 0 && (
                <Text size="xs" c="var(--danger)">
                  {t("skipped", { names: f.list(skippedSegments) })}
                </Text>
              )}
            </>
          ),
        },
      ]}
    />
  );
}

export function ExportCard({ item, onEdit }: { item: ScheduledExport; onEdit(): void }) {
  const t = useT();
  const f = useFormat();
  const manages = useSession().can("manage_channels");
  const control = useWrite(controlScheduledExport);
  const [dialog, setDialog] = useState<"delete" | "take_over">();
  const [keepFiles, setKeepFiles] = useState(false);
  const { name, nextRunUnixUs } = item;
  const state = STATES.find(({ id }) => id === item.state);
  const button = (label: string, onClick: () => void) => (
    <Button key={label} variant="default" size="xs" disabled={control.isPending} onClick={onClick}>
      {label}
    </Button>
  );
  return (
    <Section
      flush
      title={name}
      description={nextRunUnixUs ? t("next", { time: f.time(nextRunUnixUs) }) : t("unscheduled")}
      actions={
        <Group gap="xs">
          <Badge color={state?.color}>{state ? t(`state.${state.id}`) : item.state}</Badge>
          {state?.actions.map((action) =>
            button(t(action), () => control.mutate({ name, action })),
          )}
          {manages &&
            item.state === "restored" &&
            button(t("take_over"), () => setDialog("take_over"))}
          {manages && item.yaml && button(t("edit"), onEdit)}
          {manages && button(t("delete"), () => setDialog("delete"))}
        </Group>
      }
    >
      <ErrorNotice error={control.error} />
      <Warnings of={item} />
      <Failure error={item.lastError} />
      <Failure error={item.expiryError} />
      <Snapshots item={item} />
      <ConfirmDialog
        opened={dialog === "take_over"}
        title={t("take_over")}
        onClose={() => setDialog(undefined)}
        onConfirm={() => write(controlScheduledExport, { name, action: "take_over" })}
      >
        {t("take_over.note")}
      </ConfirmDialog>
      <ConfirmDialog
        danger
        opened={dialog === "delete"}
        title={t("delete.title", { name })}
        confirmLabel={t("delete")}
        onClose={() => setDialog(undefined)}
        onConfirm={() =>
          write(DocumentService.method.deleteDocument, { kind: "export", name, keepFiles })
        }
      >
        <Checkbox
          label={t("delete.keep")}
          checked={keepFiles}
          onChange={(event) => setKeepFiles(event.currentTarget.checked)}
        />
      </ConfirmDialog>
    </Section>
  );
}
