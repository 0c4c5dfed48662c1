// Takes dropped or chosen files, and uploads them with progress.
import { Button, FileButton, Progress, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { FileUp } from "lucide-react";
import { type DragEvent, useEffect, useEffectEvent, useRef, useState } from "react";
import type { Upload } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { discard, sendFile } from "./sendFile";
import classes from "./sources.module.css";
import { useT } from "./texts";

interface Props {
  help?: string;
  /** A file that was chosen elsewhere, and is sent at once. */
  chosen?: File;
  onSent(upload: Upload): void;
  /** Receives two or more files. Absent: only one file is accepted. */
  onSentMany?(uploads: Upload[]): void;
}

const sizeOf = (files: File[]) => files.reduce((sum, { size }) => sum + size, 0);

export function FileDrop({ help, chosen, onSent, onSentMany }: Props) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const [isOver, setOver] = useState(false);
  const [sentBytes, setSentBytes] = useState(0);
  const running = useRef<AbortController>(undefined);
  const send = useMutation({
    async mutationFn(files: File[]) {
      running.current = new AbortController();
      const { signal } = running.current;
      const uploads: Upload[] = [];
      setSentBytes(0);
      try {
        for (const file of files) {
          const before = sizeOf(files.slice(0, uploads.length));
          uploads.push(await sendFile(file, signal, (bytes) => setSentBytes(before + bytes)));
        }
      } catch (error) {
        for (const { id } of uploads) discard(id);
        throw error;
      }
      return uploads;
    },
  });
  useEffect(() => () => running.current?.abort(), []);

  function start(given: File[] | File | null | undefined) {
    const all = given ? [given].flat() : [];
    // An empty file cannot be uploaded. Alone, it gets the server's explanation.
    const filled = all.filter(({ size }) => size > 0);
    const files = onSentMany && filled.length > 0 ? filled : all.slice(0, 1);
    if (files.length > 0) send.mutate(files, { onSuccess: finish });
  }
  function finish(uploads: Upload[]) {
    if (uploads.length > 1) onSentMany?.(uploads);
    else if (uploads[0]) onSent(uploads[0]);
  }
  const startChosen = useEffectEvent(start);
  useEffect(() => startChosen(chosen), [chosen]);
  function drag(event: DragEvent, over: boolean) {
    event.preventDefault();
    setOver(over);
  }
  function cancel() {
    running.current?.abort();
    send.reset();
  }

  if (send.isPending) {
    const size = sizeOf(send.variables);
    const label = t("drop.sending", { file: f.list(send.variables.map(({ name }) => name)) });
    return (
      <div className={classes.drop}>
        <Text fw={600}>{label}</Text>
        <Progress aria-label={label} value={(100 * sentBytes) / (size || 1)} w="60%" />
        <Text size="xs" c="dimmed">
          {f.bytes(sentBytes)} / {f.bytes(size)}
        </Text>
        <Button variant="default" onClick={cancel}>
          {common("cancel")}
        </Button>
      </div>
    );
  }
  return (
    <Stack gap="sm">
      <ErrorNotice error={send.error} />
      {/* biome-ignore lint/a11y/noStaticElementInteractions: the button inside does the same */}
      <div
        className={classes.drop}
        data-over={isOver || undefined}
        onDragOver={(event) => drag(event, true)}
        onDragLeave={(event) => drag(event, false)}
        onDrop={(event) => {
          drag(event, false);
          start([...event.dataTransfer.files]);
        }}
      >
        <FileUp size={24} color="var(--text-dimmed)" />
        <Text fw={600}>{t("drop.title")}</Text>
        {help && <Text c="dimmed">{help}</Text>}
        <FileButton multiple={Boolean(onSentMany)} onChange={start}>
          {(props) => <Button {...props}>{t("drop.choose")}</Button>}
        </FileButton>
        <Text size="xs" c="dimmed">
          {t("drop.formats")}
        </Text>
      </div>
    </Stack>
  );
}
