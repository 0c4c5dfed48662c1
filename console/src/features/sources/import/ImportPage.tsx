// The start of an import: samples of several uploads, or of the tables of a database.
import { Button, Skeleton, Stack, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { call } from "@/api";
import { ConnectorService } from "@/api/gen/tagma/ingest/v1/connector_service_pb";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Section } from "@/ui/Section";
import { SecretInput } from "../../delivery-form/SecretInput";
import { splitSecrets } from "../../delivery-form/secrets";
import { discard } from "../sendFile";
import { useT } from "../texts";
import { UploadFrame } from "../UploadFrame";
import { ImportReview } from "./ImportReview";
import { type Database, sampleUploads } from "./samples";

export function FileImport({ ids }: { ids: string[] }) {
  const t = useT();
  const query = useQuery({
    queryKey: ["import samples", ids],
    queryFn: ({ signal }) => sampleUploads(ids, signal),
    gcTime: 0,
  });
  function startOver() {
    ids.forEach(discard);
    go(paths.upload());
  }
  if (query.data) return <ImportReview sources={query.data} onBack={startOver} />;
  const back = (
    <Button variant="default" onClick={startOver}>
      {t("import.back")}
    </Button>
  );
  return (
    <UploadFrame actions={back}>
      <ErrorNotice error={query.error} onRetry={query.refetch} />
      {query.isPending && (
        <Skeleton height={320} role="status" aria-busy aria-label={t("step.reading")} />
      )}
    </UploadFrame>
  );
}

/** The connection is not kept in the page's URL, since it has a password. */
export function DatabaseImport() {
  const t = useT();
  const [url, setUrl] = useState("");
  const [password, setPassword] = useState("");
  const read = useMutation({
    async mutationFn(database: Database) {
      const { samples } = await call(ConnectorService.method.sampleDatabase, database);
      return samples.map((sample) => ({ sample }));
    },
  });
  if (read.isSuccess) {
    return <ImportReview sources={read.data} database={read.variables} onBack={read.reset} />;
  }
  function submit() {
    const typed = { url: url.trim(), password: password || undefined };
    const { settings, secrets } = splitSecrets(typed, ["password"]);
    read.mutate({ databaseJson: JSON.stringify(settings), secrets });
  }
  const hasPassword = /:\/\/[^/@]*:.*@/.test(url);
  return (
    <UploadFrame>
      <Section title={t("import.database")} description={t("import.databaseHelp")}>
        <Stack gap="sm" maw={560}>
          <TextInput
            required
            autoComplete="off"
            label={t("import.url")}
            placeholder="mysql://USER@HOST/DATABASE"
            value={url}
            error={hasPassword && t("import.urlRule")}
            onChange={({ target }) => setUrl(target.value)}
          />
          <SecretInput label={t("import.password")} value={password} onChange={setPassword} />
          <ErrorNotice error={read.error} />
          <Button
            mr="auto"
            disabled={!url.trim() || hasPassword}
            loading={read.isPending}
            onClick={submit}
          >
            {t("import.read")}
          </Button>
        </Stack>
      </Section>
    </UploadFrame>
  );
}
