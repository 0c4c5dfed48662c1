// How long rows, anonymous visitors, deliveries and tasks are kept.
import { Button, Group, MultiSelect, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { useIdentifierTypes, useTables } from "@/api/catalog";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import {
  type GetRetentionResponse,
  RetentionService,
  type TableRetention,
} from "@/api/gen/tagma/privacy/v1/retention_service_pb";
import { useSession } from "@/api/session";
import { TableLink } from "@/features/sources/TableLink";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { Section } from "@/ui/Section";
import { AgeText, DaysInput } from "./DaysInput";
import { MaxAgeDialog } from "./MaxAgeDialog";
import { Trash } from "./Trash";
import { useT } from "./texts";

const NO_LIMITS = {
  anonymous: "",
  anonymousTypes: [] as string[],
  deliveries: "",
  tasks: "",
  outcomes: "",
};

type Settings = typeof NO_LIMITS;

export function RetentionSettings() {
  const query = useRpc(RetentionService.method.getRetention, {}, { staleTime: 0 });
  return (
    <Loaded query={query} height={320}>
      {(current) => (
        <Stack maw={800}>
          <Trash />
          <TableLimits limits={current.tables} />
          <OtherLimits key={current.revision} current={current} />
        </Stack>
      )}
    </Loaded>
  );
}

function TableLimits({ limits }: { limits: TableRetention[] }) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const tables = useTables().data?.tables ?? [];
  const [edited, setEdited] = useState<Table>();
  const tableOf = (limit: TableRetention) => tables.find(({ name }) => name === limit.table);
  function countedFrom(limit: TableRetention) {
    const column = tableOf(limit)?.columns.find(({ name }) => name === limit.time);
    return column ? f.name(column) : limit.time || t("arrival");
  }
  function button(limit: TableRetention) {
    const table = can("define") && can("load") ? tableOf(limit) : undefined;
    return (
      table && (
        <Button
          variant="subtle"
          size="compact-sm"
          aria-label={t("changeOf", { table: f.name(table) })}
          onClick={() => setEdited(table)}
        >
          {t("change")}
        </Button>
      )
    );
  }
  return (
    <Section title={t("tables")} description={t("tables.about")} flush>
      <DataTable
        label={t("tables")}
        rows={limits}
        rowKey={(limit) => limit.table}
        empty={<Empty title={t("tables.none")} />}
        columns={[
          { key: "table", header: t("table"), cell: (limit) => <TableLink name={limit.table} /> },
          {
            key: "age",
            header: t("maxAge"),
            cell: (limit) => (
              <Group gap="xs">
                <AgeText age={limit.maxAge} />
                {button(limit)}
              </Group>
            ),
          },
          { key: "from", header: t("countedFrom"), cell: countedFrom },
          {
            key: "before",
            header: t("expiredBefore"),
            cell: (limit) => (limit.maxAge ? f.date(limit.expiredBeforeUs) : "—"),
          },
        ]}
      />
      {edited && <MaxAgeDialog table={edited} onClose={() => setEdited(undefined)} />}
    </Section>
  );
}

function OtherLimits({ current }: { current: GetRetentionResponse }) {
  const [t, common, { can }] = [useT(), useCommon(), useSession()];
  const types = useIdentifierTypes().data?.types ?? [];
  const saved: Settings = current.settings ?? NO_LIMITS;
  const [draft, setDraft] = useState(saved);
  const [confirming, setConfirming] = useState(false);
  const settings = { ...draft, anonymousTypes: draft.anonymous ? draft.anonymousTypes : [] };
  const lacksTypes = Boolean(settings.anonymous) && settings.anonymousTypes.length === 0;
  const disabled = !can("privacy");
  const field = (name: Exclude<keyof Settings, "anonymousTypes">) => (
    <DaysInput
      label={t(name)}
      description={t(`${name}.about`)}
      disabled={disabled}
      value={draft[name]}
      onChange={(age) => setDraft({ ...draft, [name]: age })}
    />
  );
  return (
    <Section title={t("other")} description={t("other.about")}>
      <Stack align="flex-start">
        {field("anonymous")}
        {draft.anonymous && (
          <MultiSelect
            label={t("types")}
            description={t("types.about")}
            error={lacksTypes && t("types.required")}
            disabled={disabled}
            data={types.map(({ name }) => name)}
            value={draft.anonymousTypes}
            onChange={(anonymousTypes) => setDraft({ ...draft, anonymousTypes })}
          />
        )}
        {field("deliveries")}
        {field("tasks")}
        {field("outcomes")}
        <Button
          disabled={disabled || lacksTypes || JSON.stringify(settings) === JSON.stringify(saved)}
          onClick={() => setConfirming(true)}
        >
          {common("save")}
        </Button>
      </Stack>
      {confirming && (
        <Confirmation
          settings={settings}
          revision={current.revision}
          onClose={() => setConfirming(false)}
        />
      )}
    </Section>
  );
}

interface ConfirmationProps {
  settings: Settings;
  revision: bigint;
  onClose(): void;
}

function Confirmation({ settings, revision, onClose }: ConfirmationProps) {
  const [t, method] = [useT(), RetentionService.method.setRetention];
  const preview = useRpc(method, { settings, revision, dryRun: true }, { gcTime: 0 });
  async function save() {
    await write(method, { settings, revision });
    notify(t("saved"));
  }
  return (
    <ConfirmDialog
      opened
      danger
      title={t("confirm.title")}
      disabled={!preview.isSuccess}
      onConfirm={save}
      onClose={onClose}
    >
      <Loaded query={preview} height={48}>
        {({ expiringPeople }) => (
          <Stack gap="xs">
            <Text>{t("confirm.body")}</Text>
            {settings.anonymous && (
              <Text fw={500}>{t("confirm.people", { count: expiringPeople })}</Text>
            )}
          </Stack>
        )}
      </Loaded>
    </ConfirmDialog>
  );
}
