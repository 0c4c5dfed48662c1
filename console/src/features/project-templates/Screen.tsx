// The templates of `tagma init`: choose one, read its files, and install it in an empty cluster.
import { Button, Checkbox, Group, Radio, Select, SimpleGrid, Stack, Text } from "@mantine/core";
import { useSessionStorage } from "@mantine/hooks";
import { useState } from "react";
import { useRpc } from "@/api";
import { useTables } from "@/api/catalog";
import { ProjectService } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { useSession } from "@/api/session";
import { Link, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { saveFile } from "@/ui/browser";
import { CodeBlock } from "@/ui/CodeBlock";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { useInstall } from "./install";
import { useT } from "./texts";

const TEMPLATES = ["clinic", "beauty", "retail", "health"] as const;

export default function Screen() {
  const t = useT();
  const [chosen, setChosen] = useFragment("template");
  const template = TEMPLATES.find((name) => name === chosen) ?? "clinic";
  return (
    <Page title={t("title")} description={t("description")} readPoint={false}>
      <Stack gap="md">
        <Radio.Group aria-label={t("title")} value={template} onChange={(name) => setChosen(name)}>
          <SimpleGrid cols={{ base: 1, sm: 2, lg: 4 }}>
            {TEMPLATES.map((name) => (
              <Section key={name}>
                <Radio value={name} label={<b>{t(name)}</b>} description={t(`${name}.about`)} />
              </Section>
            ))}
          </SimpleGrid>
        </Radio.Group>
        <Section title={t("install")} description={t("install.note")}>
          <Stack gap="sm" align="flex-start">
            <Installer template={template} />
          </Stack>
        </Section>
        <Files template={template} />
      </Stack>
    </Page>
  );
}

function Installer({ template }: { template: string }) {
  const [t, { can }, tables] = [useT(), useSession(), useTables()];
  const [withSamples, setWithSamples] = useState(true);
  // Not in the URL: a link must not unlock an installation in a cluster that has data.
  const [unfinished, setUnfinished] = useSessionStorage({
    key: "tagma.template",
    defaultValue: "",
  });
  const { install, step } = useInstall();
  const withCampaigns = can("manage_channels") && can("deliver");
  function start() {
    setUnfinished(template);
    install.mutateAsync({ template, withSamples, withCampaigns }).then(
      () => setUnfinished(""),
      () => undefined,
    );
  }
  if (install.isSuccess && install.variables.template === template) {
    return (
      <Group gap="sm">
        <Text role="status">{t("done")}</Text>
        <Button component={Link} to={paths.tags()}>
          {t("toTags")}
        </Button>
        {withCampaigns && (
          <Button variant="default" component={Link} to={paths.campaigns()}>
            {t("toCampaigns")}
          </Button>
        )}
      </Group>
    );
  }
  if (!tables.data) return <ErrorNotice error={tables.error} onRetry={tables.refetch} />;
  if (tables.data.tables.length > 0 && unfinished !== template && !install.isPending) {
    return (
      <>
        <Text>{t("notEmpty")}</Text>
        <CodeBlock>{`tagma init --template ${template}`}</CodeBlock>
      </>
    );
  }
  if (!can("define") || !can("load")) return <Text>{t("denied")}</Text>;
  return (
    <>
      <Checkbox
        label={t("samples")}
        checked={withSamples}
        disabled={install.isPending}
        onChange={() => setWithSamples(!withSamples)}
      />
      {!withCampaigns && <Text c="dimmed">{t("noCampaigns")}</Text>}
      <ErrorNotice error={install.error} />
      <Group gap="sm">
        <Button loading={install.isPending} onClick={start}>
          {t(unfinished === template && !install.isPending ? "resume" : "install")}
        </Button>
        <Text role="status" c="dimmed">
          {install.isPending && step}
        </Text>
      </Group>
    </>
  );
}

function Files({ template }: { template: string }) {
  const t = useT();
  const [name, setName] = useFragment("file");
  const project = useRpc(ProjectService.method.getProject, { template });
  const files = [...(project.data?.definitions ?? []), ...(project.data?.campaigns ?? [])];
  const file =
    files.find((each) => each.name === name) ?? files.find((each) => each.name.includes("tags"));
  const actions = file && (
    <>
      <Select
        w={280}
        aria-label={t("files")}
        data={files.map((each) => each.name)}
        value={file.name}
        onChange={(next) => next && setName(next)}
      />
      <Button
        variant="default"
        onClick={() => saveFile(file.name.replace(/.*\//, ""), new Blob([file.text]))}
      >
        {t("download")}
      </Button>
    </>
  );
  return (
    <Section title={t("files")} actions={actions}>
      <Loaded query={project}>{() => <CodeBlock>{file?.text ?? ""}</CodeBlock>}</Loaded>
    </Section>
  );
}
