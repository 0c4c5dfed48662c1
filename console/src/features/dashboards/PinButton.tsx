// Adds an analysis, an audience, a trend or a report to a dashboard, from its own screen.
import { ActionIcon, Button, Menu, Text, Tooltip } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { Check, Pin, Plus } from "lucide-react";
import { useState } from "react";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useCommon } from "@/i18n";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { notifyError } from "@/ui/notify";
import { NameDialog } from "./NameDialog";
import { changeDashboard, type Dashboard, useMayEdit, useViews } from "./store";
import { useT } from "./texts";
import { findTile, type Subject, TILES_MAX, withTile } from "./tiles";

interface Props {
  /** Absent: the analysis has to be saved first. */
  tile: Subject | undefined;
  /** An icon without a label, for a crowded header. */
  compact?: boolean;
}

export function PinButton({ tile, compact }: Props) {
  const [t, { can }] = [useT(), useSession()];
  const [creating, setCreating] = useState(false);
  if (!can("define_segments")) return null;

  function confirm(name: string, title: string) {
    const link = <Link to={paths.dashboard(name)}>{title}</Link>;
    notifications.show({ message: t.rich("pin.done", { name: link }), role: "status" });
  }
  return (
    <>
      <Menu width={260}>
        <Menu.Target>
          {compact ? (
            <Tooltip label={t("pin")}>
              <ActionIcon aria-label={t("pin")}>
                <Pin size={16} />
              </ActionIcon>
            </Tooltip>
          ) : (
            <Button variant="default" leftSection={<Pin size={16} />}>
              {t("pin")}
            </Button>
          )}
        </Menu.Target>
        <Menu.Dropdown mah="60vh" style={{ overflowY: "auto" }}>
          {tile ? (
            <>
              <Choices tile={tile} onPinned={confirm} />
              <Menu.Item leftSection={<Plus size={14} />} onClick={() => setCreating(true)}>
                {t("new")}
              </Menu.Item>
            </>
          ) : (
            <Menu.Item disabled>{t("pin.saveFirst")}</Menu.Item>
          )}
        </Menu.Dropdown>
      </Menu>
      {creating && tile && (
        <NameDialog
          heading={t("new")}
          tiles={withTile([], tile)}
          onSaved={confirm}
          onClose={() => setCreating(false)}
        />
      )}
    </>
  );
}

interface ChoicesProps {
  tile: Subject;
  onPinned(name: string, title: string): void;
}

function Choices({ tile, onPinned }: ChoicesProps) {
  const [t, common, mayEdit, { query, dashboards }] = [
    useT(),
    useCommon(),
    useMayEdit(),
    useViews(),
  ];
  const editable = dashboards.filter(mayEdit);
  const pin = ({ name, title }: Dashboard) =>
    changeDashboard(name, (stored) => ({ ...stored, tiles: withTile(stored.tiles, tile) })).then(
      () => onPinned(name, title),
      notifyError,
    );
  return (
    <>
      <ErrorNotice error={query.error} />
      {query.isPending && <Menu.Item disabled>{common("loading")}</Menu.Item>}
      {editable.map((dashboard) => {
        const { tiles } = dashboard.keys;
        const isPinned = findTile(tiles, tile) !== undefined;
        const isFull = tiles.length + dashboard.document.hiddenTiles >= TILES_MAX;
        return (
          <Menu.Item
            key={dashboard.name}
            disabled={isPinned || isFull}
            rightSection={isPinned ? <Check size={14} /> : isFull && t("pin.full")}
            onClick={() => pin(dashboard)}
          >
            <Text span lineClamp={2} style={{ overflowWrap: "anywhere" }}>
              {dashboard.title}
            </Text>
          </Menu.Item>
        );
      })}
      {editable.length > 0 && <Menu.Divider />}
    </>
  );
}
