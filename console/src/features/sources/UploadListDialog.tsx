// Makes a static list of the people in a file.
import {
  Button,
  Group,
  Modal,
  Select,
  SimpleGrid,
  Skeleton,
  Stack,
  Text,
  TextInput,
} from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { call, newId, refresh, useRpc } from "@/api";
import { useIdentifierTypes, useLists } from "@/api/catalog";
import { type Upload, UploadService } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { ListChange, type WriteListResponse } from "@/api/gen/tagma/segment/v1/list_service_pb";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { proposedFile, useProposedTarget } from "./defaults";
import { FileDrop } from "./FileDrop";
import { InvalidRows } from "./InvalidRows";
import { ListOutcome } from "./ListOutcome";
import { isName, isOneId, nameFor } from "./mapping";
import { fileOptions, type Reading, ReadingFields } from "./ReadingFields";
import { discard } from "./sendFile";
import { useT } from "./texts";

const SAMPLES = 3;

interface FormProps {
  upload: Upload;
  onDiscard(): void;
  onWritten(outcome: WriteListResponse): void;
}

/** Many lists are a bare column of numbers, whose first one must not be lost as a header. */
function useListPreview({ id }: Upload) {
  const [chosen, setReading] = useState<Reading>({});
  const options = fileOptions({ ...chosen, noHeader: false });
  const headed = useRpc(UploadService.method.previewUpload, { id, options });
  const isBare = headed.data?.headerLooksLikeData ?? false;
  const reading = { ...chosen, noHeader: chosen.noHeader ?? isBare };
  const preview = useRpc(UploadService.method.previewUpload, { id, options: fileOptions(reading) });
  return { reading, setReading, preview };
}

function ListForm({ upload, onDiscard, onWritten }: FormProps) {
  const [t, f] = [useT(), useFormat()];
  const { reading, setReading, preview } = useListPreview(upload);
  const [choices, setChoices] = useState<{ column?: string; type?: string; name?: string }>({});
  const [formId] = useState(newId);
  const declared = useIdentifierTypes().data?.types ?? [];
  const taken = useLists().data?.lists.map((list) => list.name) ?? [];
  const types = [...declared.map((type) => type.name), "oneid"];
  const proposal = useProposedTarget(upload.id, preview);
  const file = preview.data && proposedFile(preview.data, proposal.data, []);
  const columns = (file?.columns ?? []).map((column) => {
    const guess = isOneId(column) ? "oneid" : column.identifier;
    return { ...column, guess: types.find((type) => type === guess) };
  });
  const column =
    columns.find(({ name }) => name === choices.column) ??
    columns.find(({ guess }) => guess) ??
    columns[0];
  const type = choices.type ?? column?.guess;
  const name = choices.name ?? nameFor(upload.file, taken);
  const nameProblem = !isName(name)
    ? t("target.nameRule")
    : taken.includes(name.toLowerCase()) && t("list.nameTaken");

  const create = useMutation({
    async mutationFn() {
      const { outcome } = await call(UploadService.method.writeListFromUpload, {
        id: upload.id,
        options: fileOptions(reading),
        header: { name, change: ListChange.CREATE, requestId: `${formId}-${name}` },
        identifiers: [{ type, column: column?.name }],
      });
      if (outcome) onWritten(outcome);
    },
  });
  const isReady = preview.data && proposal.isCurrent && !preview.data.invalidCount;
  return (
    <Stack>
      <div>
        <Text fw={600}>{upload.file}</Text>
        <Text size="xs" c="dimmed">
          {t("read.summary", {
            size: f.bytes(upload.sizeBytes),
            rows: f.number(preview.data?.rowCount),
            columns: f.number(preview.data?.columns.length),
          })}
        </Text>
      </div>
      <ReadingFields
        value={reading}
        onChange={setReading}
        detected={preview.data}
        file={upload.file}
      />
      <ErrorNotice error={preview.error ?? proposal.error ?? create.error} />
      <InvalidRows of={preview.data} blocking />
      {preview.isPending && (
        <Skeleton height={136} role="status" aria-busy aria-label={t("step.reading")} />
      )}
      {column && (
        <SimpleGrid cols={2} spacing="sm">
          <Select
            label={t("list.column")}
            description={f.list(column.samples.slice(0, SAMPLES))}
            inputWrapperOrder={["label", "input", "description"]}
            data={columns.map(({ name, header }, index) => ({
              value: name,
              label: reading.noHeader ? t("list.columnNumber", { number: index + 1 }) : header,
            }))}
            value={column.name}
            allowDeselect={false}
            onChange={(column) => setChoices({ name: choices.name, column: column ?? undefined })}
          />
          <Select
            label={t("list.type")}
            placeholder={t("list.chooseType")}
            data={types.map((value) => ({ value, label: value === "oneid" ? "OneID" : value }))}
            value={type ?? null}
            allowDeselect={false}
            onChange={(type) => setChoices({ ...choices, type: type ?? undefined })}
          />
          <TextInput
            label={t("list.name")}
            value={name}
            error={nameProblem}
            onChange={(event) => setChoices({ ...choices, name: event.currentTarget.value })}
          />
        </SimpleGrid>
      )}
      <Group gap="xs" justify="flex-end">
        <Button variant="default" onClick={onDiscard}>
          {t("drop.other")}
        </Button>
        <Button
          disabled={!isReady || !type || Boolean(nameProblem)}
          loading={create.isPending}
          onClick={() => create.mutate()}
        >
          {t("list.create")}
        </Button>
      </Group>
    </Stack>
  );
}

interface Props {
  opened: boolean;
  onClose(): void;
  /** Called after `onClose`, when the user has seen the result. */
  onCreated?(name: string, logIndex: bigint): void;
}

export function UploadListDialog({ opened, onClose, onCreated }: Props) {
  const t = useT();
  const [upload, setUpload] = useState<Upload>();
  const [outcome, setOutcome] = useState<WriteListResponse>();

  function reset() {
    discard(upload?.id);
    setUpload(undefined);
    setOutcome(undefined);
  }
  function close() {
    reset();
    onClose();
  }
  function written(response: WriteListResponse) {
    setOutcome(response);
    refresh(response.logIndex);
  }
  function finish() {
    close();
    if (outcome?.list) onCreated?.(outcome.list.name, outcome.logIndex);
  }
  return (
    <Modal
      opened={opened}
      onClose={close}
      title={t("list.title")}
      size={680}
      closeOnClickOutside={!upload}
    >
      {!upload && <FileDrop help={t("list.help")} onSent={setUpload} />}
      {upload && !outcome && <ListForm upload={upload} onDiscard={reset} onWritten={written} />}
      {outcome && <ListOutcome outcome={outcome} onDone={finish} />}
    </Modal>
  );
}
