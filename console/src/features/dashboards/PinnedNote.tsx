// Says which dashboards show something that the user is about to delete.
import { Text } from "@mantine/core";
import { useFormat } from "@/i18n/format";
import { useViews } from "./store";
import { useT } from "./texts";
import { findTile, type Subject } from "./tiles";

export function PinnedNote({ tiles }: { tiles: Subject[] }) {
  const [t, f, { dashboards }] = [useT(), useFormat(), useViews()];
  const showing = dashboards.filter(({ keys }) => tiles.some((tile) => findTile(keys.tiles, tile)));
  if (showing.length === 0) return null;
  return (
    <Text c="yellow" mt="xs">
      {t("pinnedTo", { names: f.list(showing.map(({ title }) => title)) })}
    </Text>
  );
}
