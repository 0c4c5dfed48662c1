// Installs a template over the user's own tables: the mapping, its outcome, and the button.
import { Button, Group, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc } from "@/api";
import { ProjectService } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { type Choices, withChoice } from "./choices";
import { useMappedInstall } from "./install";
import classes from "./Mapping.module.css";
import { MappingFields } from "./MappingFields";
import { DocumentList, LeftOut } from "./Outcome";
import { Purchase } from "./Purchase";
import { useT } from "./texts";

export function Mapping({ template }: { template: string }) {
  const [t, { can }, install] = [useT(), useSession(), useMappedInstall()];
  const [choices, setChoices] = useState<Choices>({});
  const query = useRpc(
    ProjectService.method.getProject,
    { template, mapping: { choices } },
    { gcTime: 0 },
  );
  function choose(key: string, target: string) {
    install.reset();
    setChoices(withChoice(choices, key, target));
  }
  return (
    <Loaded query={query} height={320}>
      {(project) => {
        const { tables, documents } = project;
        const inState = (state: string) => documents.filter((one) => one.state === state);
        // Each step of an installation reloads the outcome, in which its documents then exist.
        const added = install.isPending || install.isSuccess ? install.variables : inState("new");
        const kept = inState("exists").filter(
          ({ kind, name }) => !added.some((one) => one.kind === kind && one.name === name),
        );
        const button = can("define") && !install.isSuccess && (
          <Button
            loading={install.isPending}
            disabled={added.length === 0 || query.isPlaceholderData}
            onClick={() => install.mutate(added)}
          >
            {t("install")}
          </Button>
        );
        return (
          <div className={classes.columns}>
            <Section title={t("map")} description={t("map.note")}>
              {tables.map((mapped) => (
                <MappingFields
                  key={mapped.table?.key}
                  mapped={mapped}
                  disabled={install.isPending}
                  onChoose={choose}
                />
              ))}
            </Section>
            <Stack gap="md">
              <Purchase project={project} />
              <Section
                title={t(install.isSuccess ? "added.done" : "added")}
                description={added.length > 0 && t("added.note")}
                actions={button}
              >
                <Stack gap="sm">
                  <ErrorNotice error={install.error} />
                  {!can("define") && <Text>{t("denied")}</Text>}
                  {install.isSuccess && (
                    <Group gap="sm">
                      <Text role="status">{t("done")}</Text>
                      <Button component={Link} to={paths.tags()}>
                        {t("toTags")}
                      </Button>
                      <Button variant="default" component={Link} to={paths.audiences()}>
                        {t("toAudiences")}
                      </Button>
                    </Group>
                  )}
                  <Warnings of={{ warnings: install.data ?? [] }} />
                  {added.length > 0 ? (
                    <DocumentList documents={added} />
                  ) : (
                    <Text c="dimmed">{t("added.none")}</Text>
                  )}
                </Stack>
              </Section>
              {kept.length > 0 && (
                <Section title={t("kept")} description={t("kept.note")}>
                  <DocumentList documents={kept} />
                </Section>
              )}
              {documents.some(({ missing }) => missing.length > 0) && (
                <Section title={t("leftOut")} description={t("leftOut.note")}>
                  <LeftOut {...{ documents, tables }} />
                </Section>
              )}
            </Stack>
          </div>
        );
      }}
    </Loaded>
  );
}
