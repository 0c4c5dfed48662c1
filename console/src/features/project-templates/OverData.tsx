// Installs a template over the user's data: what it adds, what it reuses, and what has to wait.
import { Button, Stack, Text } from "@mantine/core";
import { useRpc } from "@/api";
import { type MappedDocument, ProjectService } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Sentence } from "@/features/business-events/Definition";
import { useLanguage } from "@/i18n";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { isInstallable } from "./causes";
import { useDocumentInstall } from "./install";
import { Layers } from "./Layers";
import { DocumentList, Waiting } from "./Outcome";
import classes from "./Templates.module.css";
import { useT } from "./texts";

const isSame = (a: MappedDocument, b: MappedDocument) => a.kind === b.kind && a.name === b.name;

interface AddedProps {
  documents: readonly MappedDocument[];
  install: ReturnType<typeof useDocumentInstall>;
  isStale: boolean;
}

function Added({ documents, install, isStale }: AddedProps) {
  const t = useT();
  const mayInstall = useSession().can("define");
  const added = documents.filter(({ state }) => state === "new");
  const upgraded = documents.filter(({ state }) => state === "outdated");
  const button = mayInstall && !install.isSuccess && documents.length > 0 && (
    <Button
      loading={install.isPending}
      disabled={isStale}
      onClick={() => install.mutate(documents)}
    >
      {t("install")}
    </Button>
  );
  return (
    <Section
      title={install.isSuccess ? <span role="status">{t("done")}</span> : t("added")}
      description={t(documents.length > 0 ? "added.note" : "added.none")}
      actions={button}
    >
      <Stack gap="sm">
        <ErrorNotice error={install.error} />
        {!mayInstall && documents.length > 0 && <Text>{t("denied")}</Text>}
        <Warnings of={{ warnings: install.data ?? [] }} />
        {added.length > 0 && <DocumentList documents={added} />}
        {upgraded.length > 0 && (
          <>
            <Text fw={600}>{t("upgraded")}</Text>
            <DocumentList documents={upgraded} />
          </>
        )}
      </Stack>
    </Section>
  );
}

export function OverData({ template }: { template: string }) {
  const t = useT();
  const { can } = useSession();
  const install = useDocumentInstall();
  const request = { template, mapping: { language: useLanguage() } };
  const query = useRpc(ProjectService.method.getProject, request, { gcTime: 0 });
  const upload = can("upload") && <Link to={paths.upload()}>{t("waiting.upload")}</Link>;
  return (
    <Loaded query={query} height={320}>
      {({ documents, notes, noteDetails }) => {
        // Each step of an installation reloads the documents, which then exist.
        const isStarted = install.isPending || install.isSuccess;
        const added = isStarted ? install.variables : documents.filter(isInstallable);
        const kept = documents.filter(
          (one) => one.state !== "left_out" && !added.some((other) => isSame(one, other)),
        );
        // The user has not seen the definition of an event that the template proposes.
        const addsEvent = added.some(({ kind }) => kind === "business_event");
        const review = <Link to={paths.businessEvents()}>{t("events.open")}</Link>;
        return (
          <Stack gap="md">
            {!install.isPending && can("count") && <Layers documents={documents} />}
            <div className={classes.columns}>
              <Added documents={added} install={install} isStale={query.isPlaceholderData} />
              <Stack gap="md">
                {addsEvent && (
                  <Section title={t("events")} description={t("events.note")} actions={review}>
                    <Stack gap="xs">
                      {notes.map((sentence, index) => (
                        <Text key={sentence}>
                          <Sentence of={{ sentence, sentenceDetail: noteDetails[index] }} />
                        </Text>
                      ))}
                    </Stack>
                  </Section>
                )}
                {kept.length > 0 && (
                  <Section title={t("kept")} description={t("kept.note")}>
                    <DocumentList documents={kept} />
                  </Section>
                )}
                {documents.some(({ missing }) => missing.length > 0) && (
                  <Section title={t("waiting")} description={t("waiting.note")} actions={upload}>
                    <Waiting documents={documents} />
                  </Section>
                )}
              </Stack>
            </div>
          </Stack>
        );
      }}
    </Loaded>
  );
}
