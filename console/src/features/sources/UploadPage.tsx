// An upload from the dropped file to its report. Its ID is in the URL, so a reload continues it.
import { Button, Progress, Stack, Text } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { call, problemOf } from "@/api";
import {
  type Upload,
  UploadService,
  UploadState,
  UploadStep,
} from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useSession } from "@/api/session";
import { go, setFragment, useFragmentValue } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { FileDrop } from "./FileDrop";
import { followLoad } from "./followLoad";
import { DatabaseImport, FileImport } from "./import/ImportPage";
import { discard } from "./sendFile";
import { useT } from "./texts";
import { UploadForm } from "./UploadForm";
import { UploadFrame } from "./UploadFrame";
import { UploadReportView } from "./UploadReportView";

/** The server holds each poll for this long, unless the load ends earlier. */
const WAIT_MS = 300;

const STEPS = {
  [UploadStep.UNSPECIFIED]: "step.reading",
  [UploadStep.READING]: "step.reading",
  [UploadStep.WRITING]: "step.writing",
  [UploadStep.MERGING]: "step.merging",
  [UploadStep.UNDOING]: "step.undoing",
  [UploadStep.TAGGING]: "step.tagging",
} as const;

function LoadProgress({ upload: { id, file, progress } }: { upload: Upload }) {
  const [t, f] = [useT(), useFormat()];
  const cancel = useMutation({ mutationFn: () => call(UploadService.method.cancelUpload, { id }) });
  const { step = UploadStep.READING, done = 0n, total = 0n } = progress ?? {};
  const label = t(STEPS[step]);
  return (
    <Section title={file} description={t("load.background")}>
      <Stack gap="sm" align="flex-start">
        <Text role="status">{label}</Text>
        <Progress
          aria-label={label}
          w="100%"
          value={total ? Number((100n * done) / total) : 100}
          animated={!total}
        />
        {step === UploadStep.WRITING && (
          <Text size="xs" c="dimmed">
            {f.number(done)} / {f.number(total)}
          </Text>
        )}
        <ErrorNotice error={cancel.error} />
        <Button
          variant="default"
          disabled={cancel.isSuccess || step === UploadStep.UNDOING || step === UploadStep.TAGGING}
          onClick={() => cancel.mutate()}
        >
          {t("load.cancel")}
        </Button>
      </Stack>
    </Section>
  );
}

const importFiles = (uploads: Upload[]) =>
  setFragment({ id: undefined, files: uploads.map(({ id }) => id).join(",") });

export function UploadPage() {
  const files = useFragmentValue("files");
  const database = useFragmentValue("database");
  if (files) return <FileImport key={files} ids={files.split(",")} />;
  return database ? <DatabaseImport /> : <SingleUpload />;
}

function SingleUpload() {
  const t = useT();
  const { can } = useSession();
  const id = useFragmentValue("id");
  const query = useQuery({
    queryKey: ["upload", id],
    queryFn: ({ signal }) =>
      call(UploadService.method.getUpload, { id, waitMs: WAIT_MS }, { signal }),
    enabled: Boolean(id),
    gcTime: 0,
    refetchInterval: ({ state }) => {
      const isGone = problemOf(state.error).kind === "not_found";
      return state.data?.upload?.state === UploadState.LOADING && !isGone ? 100 : false;
    },
  });
  const isLost = problemOf(query.error).kind === "not_found";
  const upload = isLost ? undefined : query.data?.upload;
  const report = upload?.report;
  useEffect(() => {
    if (upload) followLoad(upload);
  }, [upload]);

  const [chosen, setChosen] = useState<File>();
  function startOver(next?: File) {
    discard(id);
    setChosen(next);
    go(paths.upload());
  }

  if (!id || isLost) {
    return (
      <UploadFrame>
        {isLost && <Warnings of={{ warnings: [t("drop.lost")] }} />}
        <FileDrop
          help={t("drop.help")}
          chosen={chosen}
          onSent={(sent) => {
            setChosen(undefined);
            setFragment({ id: sent.id });
          }}
          onSentMany={importFiles}
        />
        {can("define") && can("load") && (
          <Button
            variant="default"
            mr="auto"
            onClick={() => setFragment({ database: "true" }, { push: true })}
          >
            {t("import.database")}
          </Button>
        )}
      </UploadFrame>
    );
  }
  if (upload && report)
    return <UploadReportView file={upload.file} report={report} onNext={startOver} />;
  if (upload && upload.state !== UploadState.LOADING) {
    return (
      <UploadForm
        key={id}
        upload={upload}
        onStarted={query.refetch}
        onDiscard={() => startOver()}
        onAllSheets={() => importFiles([upload])}
      />
    );
  }
  return (
    <UploadFrame>
      <ErrorNotice error={query.error} onRetry={query.refetch} />
      {upload && <LoadProgress upload={upload} />}
    </UploadFrame>
  );
}
