// Takes a dropped or chosen file, and uploads it with progress.
import { Button, FileButton, Progress, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { FileUp } from "lucide-react";
import { type DragEvent, useEffect, useEffectEvent, useRef, useState } from "react";
import type { Upload } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { sendFile } from "./sendFile";
import classes from "./sources.module.css";
import { useT } from "./texts";

interface Props {
  help?: string;
  /** A file that was chosen elsewhere, and is sent at once. */
  chosen?: File;
  onSent(upload: Upload): void;
}

export function FileDrop({ help, chosen, onSent }: Props) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const [isOver, setOver] = useState(false);
  const [sentBytes, setSentBytes] = useState(0);
  const running = useRef<AbortController>(undefined);
  const send = useMutation({
    mutationFn(file: File) {
      running.current = new AbortController();
      setSentBytes(0);
      return sendFile(file, running.current.signal, setSentBytes);
    },
  });
  useEffect(() => () => running.current?.abort(), []);

  function start(file: File | null | undefined) {
    if (file) send.mutate(file, { onSuccess: (upload) => onSent(upload) });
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
    const { name, size } = send.variables;
    const label = t("drop.sending", { file: name });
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
          start(event.dataTransfer.files[0]);
        }}
      >
        <FileUp size={24} color="var(--text-dimmed)" />
        <Text fw={600}>{t("drop.title")}</Text>
        {help && <Text c="dimmed">{help}</Text>}
        <FileButton onChange={start}>
          {(props) => <Button {...props}>{t("drop.choose")}</Button>}
        </FileButton>
        <Text size="xs" c="dimmed">
          {t("drop.formats")}
        </Text>
      </div>
    </Stack>
  );
}
