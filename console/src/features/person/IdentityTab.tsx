// Why these identifiers are one person, and the corrections that an engineer can make.
import { Badge, Box, Button, Group, Stack, Text } from "@mantine/core";
import { lazy, Suspense, useMemo, useState } from "react";
import { useIdentifierTypes } from "@/api/catalog";
import type {
  Evidence,
  ExplainResponse,
  KnownIdentifier,
  Merge,
} from "@/api/gen/tagma/identity/v1/identity_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { notify } from "@/ui/notify";
import { NameAfterOneId } from "@/ui/PersonLink";
import { Section } from "@/ui/Section";
import { type Correction, lift, unbind, unmerge } from "./corrections";
import { evidenceText } from "./evidence";
import { identityTree } from "./graph";
import { SeparateMembers } from "./SeparateMembers";
import { useT } from "./texts";

const IdentityGraph = lazy(() => import("./IdentityGraph"));

const GRAPH_LINKS_MAX = 60;
const TABLE_HEIGHT = 480;

function Source({ evidence }: { evidence: Evidence | undefined }) {
  const t = useT();
  return (
    <Group gap="xs" wrap="nowrap" title={evidence?.source}>
      {evidenceText(evidence, t)}
      {evidence?.loadUndoneLogIndex !== undefined && (
        <Badge color="gray">{t("identity.loadUndone")}</Badge>
      )}
    </Group>
  );
}

function MergeState({ merge }: { merge: Merge }) {
  const t = useT();
  if (merge.undoneLogIndex !== undefined) return <Badge color="gray">{t("identity.undone")}</Badge>;
  if (merge.landedLogIndex !== undefined)
    return <Badge color="green">{t("identity.applied")}</Badge>;
  return <Badge color="yellow">{t("identity.pending")}</Badge>;
}

function useColumns(oneid: bigint, start: (correction: Correction) => void) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const evidence: Column<{ evidence?: Evidence }>[] = [
    {
      key: "source",
      header: t("identity.evidence"),
      cell: (row) => <Source evidence={row.evidence} />,
    },
    { key: "time", header: t("identity.time"), cell: (row) => f.time(row.evidence?.atUnixUs) },
  ];
  function action<R>(correctionOf: (row: R) => Correction): Column<R> {
    const cell = (row: R) => {
      const correction = correctionOf(row);
      return (
        <Button variant="subtle" size="compact-sm" px={8} mr={-9} onClick={() => start(correction)}>
          {t(`${correction.kind}.confirm`)}
        </Button>
      );
    };
    return { key: "action", header: t("identity.actions"), align: "right", cell };
  }
  const identifiers: Column<KnownIdentifier>[] = [
    { key: "type", header: t("identity.type"), cell: (row) => row.type },
    { key: "value", header: t("identity.value"), cell: (row) => row.value },
    ...evidence,
  ];
  const merges: Column<Merge>[] = [
    {
      key: "loser",
      header: t("identity.merged"),
      cell: ({ loserOneid, undoneLogIndex }) =>
        undoneLogIndex === undefined ? (
          String(loserOneid)
        ) : (
          <>
            <Link to={paths.person(loserOneid)}>{String(loserOneid)}</Link>
            <NameAfterOneId oneid={loserOneid} />
          </>
        ),
    },
    {
      key: "survivor",
      header: t("identity.into"),
      cell: ({ survivorOneid }) => (
        <>
          {String(survivorOneid)}
          <NameAfterOneId oneid={survivorOneid} />
        </>
      ),
    },
    {
      key: "by",
      header: t("identity.by"),
      cell: (row) => (row.type ? `${row.type} ${row.value}` : "—"),
    },
    ...evidence,
    { key: "state", header: t("identity.state"), cell: (row) => <MergeState merge={row} /> },
  ];
  if (can("edit_identity")) {
    // A masked value cannot name the identifier.
    if (can("reveal")) identifiers.push(action(({ type, value }) => unbind(type, value)));
    merges.push(
      action(({ loserOneid, undoneLogIndex }) =>
        undoneLogIndex === undefined ? unmerge(loserOneid) : lift(oneid, loserOneid),
      ),
    );
  }
  return { identifiers, merges };
}

/** Several values of the person's strongest type may be customers whom a shared phone has joined. */
function JoinedMembers({ identifiers }: { identifiers: readonly KnownIdentifier[] }) {
  const t = useT();
  const count = (name: string) => identifiers.filter(({ type }) => type === name).length;
  const strongest = useIdentifierTypes().data?.types.find(
    ({ name, normalize, hashOf }) =>
      count(name) > 0 && !hashOf && normalize !== "phone" && normalize !== "email",
  );
  if (!strongest?.uniqueDocuments || count(strongest.name) < 2) return null;
  const type = strongest.name;
  return (
    <Section title={t("separate.found", { type })} actions={<SeparateMembers type={type} />}>
      {t("separate.why")}
    </Section>
  );
}

export function IdentityTab({ identity }: { identity: ExplainResponse }) {
  const t = useT();
  const [correction, setCorrection] = useState<Correction>();
  const columns = useColumns(identity.oneid, setCorrection);
  const [tree, isCut] = useMemo(() => {
    const { root, links } = identityTree(identity);
    return [
      { root, links: links.slice(0, GRAPH_LINKS_MAX) },
      links.length > GRAPH_LINKS_MAX,
    ] as const;
  }, [identity]);
  const none = (text: string) => (
    <Text c="dimmed" px="md" pb="md">
      {text}
    </Text>
  );
  return (
    <Stack>
      <JoinedMembers identifiers={identity.identifiers} />
      <Section
        title={t("identity.graph")}
        description={
          isCut ? t("identity.graphCut", { count: GRAPH_LINKS_MAX }) : t("identity.graphHint")
        }
        flush
      >
        <Suspense fallback={<Box h={180} aria-busy />}>
          <IdentityGraph tree={tree} />
        </Suspense>
      </Section>
      <Section title={t("identity.identifiers")} flush>
        {identity.identifiers.length === 0 ? (
          none(t("identity.noIdentifiers"))
        ) : (
          <DataTable
            label={t("identity.identifiers")}
            rows={identity.identifiers}
            rowKey={(_, index) => index}
            columns={columns.identifiers}
            maxHeight={TABLE_HEIGHT}
          />
        )}
      </Section>
      <Section title={t("identity.merges")} flush>
        {identity.merges.length === 0 ? (
          none(t("identity.noMerges"))
        ) : (
          <DataTable
            label={t("identity.merges")}
            rows={identity.merges}
            rowKey={(_, index) => index}
            columns={columns.merges}
            maxHeight={TABLE_HEIGHT}
          />
        )}
      </Section>
      {correction && (
        <ConfirmDialog
          opened
          onClose={() => setCorrection(undefined)}
          title={t(`${correction.kind}.title`, { name: correction.name })}
          confirmLabel={t(`${correction.kind}.confirm`)}
          danger={correction.kind !== "lift"}
          onConfirm={async () => {
            await correction.apply();
            notify(t(`${correction.kind}.done`, { name: correction.name }));
          }}
        >
          {t(`${correction.kind}.hint`)}
        </ConfirmDialog>
      )}
    </Stack>
  );
}
