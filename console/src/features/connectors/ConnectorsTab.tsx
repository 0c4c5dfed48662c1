// The connectors with their state, lag and current error. The list updates itself.
import { Anchor, Button } from "@mantine/core";
import { Cable } from "lucide-react";
import { useState } from "react";
import { useRpc } from "@/api";
import { type Connector, ConnectorService } from "@/api/gen/tagma/ingest/v1/connector_service_pb";
import { useSession } from "@/api/session";
import { useFragment } from "@/app/navigation";
import { useCommon } from "@/i18n";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { TableLink } from "../sources/TableLink";
import { ConnectorEditor } from "./ConnectorEditor";
import { ConnectorPanel, isFailing, StateBadge } from "./ConnectorPanel";
import { useLabel } from "./settings";
import { useT } from "./texts";

const POLL_MS = 2_000;

export function ConnectorsTab() {
  const [t, common, f, { can }] = [useT(), useCommon(), useFormat(), useSession()];
  const query = useRpc(ConnectorService.method.listConnectors, {}, { refetchInterval: POLL_MS });
  const [name, setName] = useFragment("connector");
  // Keeps the revision that the editor was opened with, so that a concurrent change is noticed.
  const [editing, setEditing] = useState<{ saved?: Connector }>();
  const messageText = useMessageText();
  const opened = query.data?.connectors.find((one) => one.name === name);
  const label = useLabel();
  const kinds = query.data?.kinds ?? [];
  const kindOf = (one?: Connector) => kinds.find((kind) => kind.name === one?.kind) ?? kinds[0];
  const editedKind = kindOf(editing?.saved);
  const openedKind = kindOf(opened);
  const figure = (key: "rows" | "rejected" | "backlog"): Column<Connector> => ({
    key,
    header: t(key),
    align: "right",
    width: 112,
    cell: (one) => f.number(one[key]),
  });
  const columns: Column<Connector>[] = [
    {
      key: "name",
      header: common("name"),
      cell: (one) => (
        <Anchor component="button" onClick={() => setName(one.name)}>
          {one.name}
        </Anchor>
      ),
    },
    { key: "kind", header: t("kind"), width: 96, cell: (one) => label("kind", one.kind) },
    { key: "table", header: t("table"), cell: (one) => <TableLink name={one.table} /> },
    {
      key: "state",
      header: t("state"),
      width: 128,
      cell: (one) => <StateBadge state={one.state} />,
    },
    figure("rows"),
    figure("rejected"),
    figure("backlog"),
    {
      key: "lag",
      header: t("lag"),
      align: "right",
      width: 104,
      cell: (one) => f.duration(one.lagMs),
    },
    {
      key: "error",
      header: t("error"),
      cell: (one) => {
        const text = isFailing(one) && messageText(one.lastError, one.lastErrorDetail);
        return text && <span title={text}>{text}</span>;
      },
    },
  ];
  const create = can("manage_connectors") && (
    <Button variant="default" onClick={() => setEditing({})}>
      {t("new")}
    </Button>
  );
  function saved(savedName: string) {
    setEditing(undefined);
    setName(savedName);
  }
  return (
    <Section flush description={t("about")} title={t("title")} actions={create}>
      <Loaded query={query}>
        {({ connectors }) => (
          <DataTable
            label={t("title")}
            rows={connectors}
            rowKey={(one) => one.name}
            columns={columns}
            onRowClick={(one) => setName(one.name)}
            empty={<Empty icon={Cable} title={t("empty")} description={t("emptyHint")} />}
          />
        )}
      </Loaded>
      {editing && editedKind && (
        <ConnectorEditor
          {...editing}
          kinds={kinds}
          initialKind={editedKind}
          onClose={() => setEditing(undefined)}
          onSaved={saved}
        />
      )}
      {opened && openedKind && !editing && (
        <ConnectorPanel
          connector={opened}
          kind={openedKind}
          onEdit={() => setEditing({ saved: opened })}
          onClose={() => setName("")}
        />
      )}
    </Section>
  );
}
