// The templates of `tagma init`: choose one, and install it over the user's data or with its own
// tables.
import {
  Button,
  Checkbox,
  Group,
  Radio,
  SegmentedControl,
  Select,
  SimpleGrid,
  Stack,
  Text,
} from "@mantine/core";
import { useSessionStorage } from "@mantine/hooks";
import { useState } from "react";
import { useRpc } from "@/api";
import { useTables } from "@/api/catalog";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { ProjectService } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { useSession } from "@/api/session";
import { useAdvanced } from "@/app/advanced";
import { Link, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { saveFile } from "@/ui/browser";
import { CodeBlock } from "@/ui/CodeBlock";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { TimezoneNotice } from "../timezone/TimezoneNotice";
import { useInstall } from "./install";
import { OverData } from "./OverData";
import { useT } from "./texts";

const TEMPLATES = ["clinic", "beauty", "retail", "health"] as const;

/** Built-in tables, such as that of delivery outcomes, have no identifiers. */
const isOwn = ({ kind, identifiers }: Table) => kind === "reference" || identifiers.length > 0;

export default function Screen() {
  const [t, tables] = [useT(), useTables()];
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
        <TimezoneNotice withUpload />
        <Loaded query={tables}>
          {({ tables }) => (
            <Installation key={template} template={template} hasTables={tables.some(isOwn)} />
          )}
        </Loaded>
      </Stack>
    </Page>
  );
}

interface Unfinished {
  template: string;
  /** Whether the cluster had no tables when the installation began. */
  wasEmpty: boolean;
}

/** Not in the URL: a link must not unlock sample data in a cluster that has real data. */
const useUnfinished = () =>
  useSessionStorage<Unfinished | null>({
    key: "tagma.installation",
    defaultValue: null,
    getInitialValueInEffect: false,
  });

const MODES = ["mapped", "own"] as const;

function Installation({ template, hasTables }: { template: string; hasTables: boolean }) {
  const [t, [unfinished]] = [useT(), useUnfinished()];
  const isAdvanced = useAdvanced();
  const resumed = unfinished?.template === template ? unfinished : undefined;
  // An installation creates tables, which must not change the screen while it runs.
  const [wasEmpty] = useState(resumed?.wasEmpty ?? !hasTables);
  const [mode, setMode] = useState<(typeof MODES)[number]>(wasEmpty || resumed ? "own" : "mapped");
  return (
    <Stack gap="md">
      {!wasEmpty && (isAdvanced || mode === "own") && (
        <SegmentedControl
          mr="auto"
          aria-label={t("mode")}
          data={MODES.map((value) => ({ value, label: t(`mode.${value}`) }))}
          value={mode}
          onChange={setMode}
        />
      )}
      {mode === "mapped" ? (
        <OverData template={template} />
      ) : (
        <Section title={t("install")} description={t("install.note")}>
          <Stack gap="sm" align="flex-start">
            <Installer template={template} wasEmpty={wasEmpty} />
          </Stack>
        </Section>
      )}
      {mode === "own" && isAdvanced && <Files template={template} />}
    </Stack>
  );
}

function Installer({ template, wasEmpty }: Unfinished) {
  const [t, { can }] = [useT(), useSession()];
  const project = useRpc(ProjectService.method.getProject, { template });
  const [withSamples, setWithSamples] = useState(wasEmpty);
  const [unfinished, setUnfinished] = useUnfinished();
  const { install, step } = useInstall();
  const isResumed = unfinished?.template === template;
  const withCampaigns = can("manage_channels") && can("deliver");
  function start() {
    setUnfinished({ template, wasEmpty });
    install.mutateAsync({ template, withSamples, withCampaigns }).then(
      () => setUnfinished(null),
      () => undefined,
    );
  }
  if (install.isSuccess) {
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
  if (!project.data) return <ErrorNotice error={project.error} onRetry={project.refetch} />;
  const conflicts = project.data.conflicts.map((one) => one.replace(/^\w+ /, ""));
  if (conflicts.length > 0 && !isResumed && !install.isPending)
    return <Text>{t("conflicts", { count: conflicts.length, name: conflicts[0] })}</Text>;
  if (!can("define") || !can("load")) return <Text>{t("denied")}</Text>;
  return (
    <>
      {wasEmpty ? (
        <Checkbox
          label={t("samples")}
          checked={withSamples}
          disabled={install.isPending}
          onChange={() => setWithSamples(!withSamples)}
        />
      ) : (
        <Text>{t("beside")}</Text>
      )}
      {!withCampaigns && <Text c="dimmed">{t("noCampaigns")}</Text>}
      <ErrorNotice error={install.error} />
      <Group gap="sm">
        <Button loading={install.isPending} onClick={start}>
          {t(isResumed && !install.isPending ? "resume" : "install")}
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
