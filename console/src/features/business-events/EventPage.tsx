// One business event: its figures and statuses, its tables, and what reads it.

import { Button, Group, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRead, useRpc, useWrite } from "@/api";
import type { BusinessEvent } from "@/api/businessEvents";
import { deleteDocument } from "@/api/documents";
import { BusinessEventService } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { useSession } from "@/api/session";
import { Advanced } from "@/app/advanced";
import { go, Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { ReaderLinks } from "@/features/audiences/RowActions";
import { TableLink } from "@/features/sources/TableLink";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { ChangeError } from "@/ui/ChangeError";
import { CodeBlock } from "@/ui/CodeBlock";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { PlanDialog } from "@/ui/PlanDialog";
import { Section } from "@/ui/Section";
import { Conversions } from "./Conversions";
import { Sentence, Unconfirmed } from "./Definition";
import { type StatusChoice, withChoice } from "./document";
import classes from "./Events.module.css";
import { Preview } from "./Preview";
import { useT } from "./texts";

function Figures({ event, mayEdit }: { event: BusinessEvent; mayEdit: boolean }) {
  const t = useT();
  const common = useCommon();
  const f = useFormat();
  const [statuses, setStatuses] = useState<StatusChoice[]>([]);
  const [isPlanning, setPlanning] = useState(false);
  const query = useRead(BusinessEventService.method.previewBusinessEvent, {
    name: event.name,
    statuses,
    confirm: mayEdit,
  });
  const apply = useWrite(CatalogService.method.apply);
  const request = { edits: [query.data?.preview?.event?.edit ?? {}] };
  function reset() {
    setPlanning(false);
    setStatuses([]);
  }
  const save = mayEdit && query.data?.preview?.changed && (
    <Button
      disabled={query.isPlaceholderData}
      loading={apply.isPending}
      onClick={() =>
        event.confirmed ? setPlanning(true) : apply.mutate(request, { onSuccess: reset })
      }
    >
      {t(event.confirmed ? "save" : "propose.confirm")}
    </Button>
  );
  const choose = (choice: StatusChoice) => setStatuses(withChoice(statuses, choice));
  return (
    <Section
      title={t("definition")}
      description={event.origin === "repository" && t("repository.event")}
      actions={save}
    >
      <ChangeError error={apply.error} proposal={request} />
      <Loaded query={query}>
        {({ preview }) =>
          preview && (
            <Preview preview={preview} choices={statuses} onChoose={mayEdit ? choose : undefined} />
          )
        }
      </Loaded>
      <PlanDialog
        request={isPlanning ? request : undefined}
        title={t("save.title", { name: f.name(event) })}
        confirmLabel={common("save")}
        onClose={() => setPlanning(false)}
        onApplied={reset}
      />
    </Section>
  );
}

function Details({ event }: { event: BusinessEvent }) {
  const t = useT();
  const f = useFormat();
  const request = { kind: "business_event", names: [event.name], metadataOnly: true };
  const readers =
    useRpc(DocumentService.method.getDocuments, request).data?.documents[0]?.readers ?? [];
  const links = (label: string, tables: string[]) =>
    tables.length > 0 && {
      label,
      value: (
        <Group gap="0 12px">
          {[...new Set(tables)].map((name) => (
            <TableLink key={name} name={name} />
          ))}
        </Group>
      ),
    };
  const properties = event.columns.filter(({ name }) => event.properties.includes(name));
  return (
    <Section title={t("source")}>
      <Stack gap="sm">
        <Facts
          items={[
            links(
              t("table"),
              event.sources.map(({ table }) => table),
            ),
            links(
              t("lines"),
              event.sources.flatMap(({ linesTable }) => linesTable || []),
            ),
            links(
              t("lookups"),
              event.sources.flatMap(({ lookups }) => lookups),
            ),
            { label: t("properties"), value: f.list(properties.map(f.name)) },
            { label: t("code"), value: <code>{event.name}</code> },
            readers.length > 0 && { label: t("readers"), value: <ReaderLinks readers={readers} /> },
          ]}
        />
        <Advanced>
          <details className={classes.more}>
            <summary>YAML</summary>
            <CodeBlock>{event.yaml}</CodeBlock>
          </details>
        </Advanced>
      </Stack>
    </Section>
  );
}

export function EventPage({ event }: { event: BusinessEvent }) {
  const t = useT();
  const common = useCommon();
  const f = useFormat();
  const { can } = useSession();
  const [isDeleting, setDeleting] = useState(false);
  const mayEdit = can("define");
  async function remove() {
    await deleteDocument("business_event", { name: event.name, revision: event.edit?.revision });
    go(paths.businessEvents());
  }
  const actions = mayEdit && (
    <>
      <Button variant="default" onClick={() => setDeleting(true)}>
        {common("delete")}
      </Button>
      <Button
        variant="default"
        component={Link}
        to={withFragment(paths.businessEvent(event.name), { edit: "true" })}
      >
        {common("edit")}
      </Button>
    </>
  );
  return (
    <Page
      title={f.name(event)}
      description={inOneLanguage(event.description)}
      parent={{ label: t("title"), to: paths.businessEvents() }}
      badges={<Unconfirmed event={event.name} />}
      actions={actions}
    >
      <Stack>
        {can("count") ? (
          <Figures event={event} mayEdit={mayEdit} />
        ) : (
          <Text>
            <Sentence of={event} />
          </Text>
        )}
        {event.confirmed && can("define_segments") && <Conversions event={event.name} />}
        <Details event={event} />
      </Stack>
      <ConfirmDialog
        danger
        opened={isDeleting}
        title={t("delete.title", { name: f.name(event) })}
        confirmLabel={common("delete")}
        onConfirm={remove}
        onClose={() => setDeleting(false)}
      >
        {t("delete.note")}
      </ConfirmDialog>
    </Page>
  );
}
