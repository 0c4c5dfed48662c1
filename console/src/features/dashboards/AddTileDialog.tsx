// Chooses the tiles of a dashboard among everything that can be pinned.
import { Button, Checkbox, Group, Modal, SegmentedControl, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loading } from "@/ui/Loaded";
import { matches } from "@/ui/pinyin";
import { SearchInput } from "@/ui/SearchInput";
import { useFocusRestore } from "@/ui/useFocusRestore";
import classes from "./Dashboard.module.css";
import { type Target, useTargets } from "./targets";
import { useT } from "./texts";
import { findTile, type Kind, keyOf, subjectOf, TILES_MAX, type Tile, withTile } from "./tiles";

const GROUPS = {
  analyses: { kinds: ["view"], start: paths.events() },
  audiences: { kinds: ["segment"], start: paths.audienceBuilder() },
  trends: { kinds: ["segment_trend", "tag_trend"], start: paths.audienceBuilder() },
  results: { kinds: ["campaign", "delivery"], start: paths.deliver() },
} satisfies Record<string, { kinds: Kind[]; start: string }>;

type GroupName = keyof typeof GROUPS;

const LISTED_MAX = 200;

interface Props {
  tiles: Tile[];
  /** The number of tiles that the user may not see. */
  hidden: number;
  onChange(tiles: Tile[]): void;
  onClose(): void;
}

export function AddTileDialog({ tiles, hidden, onChange, onClose }: Props) {
  const [t, { can }, { targets, isPending, error }] = [useT(), useSession(), useTargets(true)];
  const [group, setGroup] = useState<GroupName>("analyses");
  const [search, setSearch] = useState("");
  useFocusRestore(true);
  const groups = (Object.keys(GROUPS) as GroupName[]).filter(
    (name) => name !== "results" || can("deliver"),
  );
  const kinds: Kind[] = GROUPS[group].kinds;
  const offered = targets.filter(({ subject }) => kinds.includes(subjectOf(subject).kind));
  const found = offered
    .filter(({ title, subject }) => matches(search, title, subjectOf(subject).name))
    .slice(0, LISTED_MAX);
  const isFull = tiles.length + hidden >= TILES_MAX;

  function toggle({ subject }: Target) {
    const pinned = findTile(tiles, subject);
    onChange(pinned ? tiles.filter((tile) => tile !== pinned) : withTile(tiles, subject));
  }
  const start = (
    <Button variant="default" component={Link} to={GROUPS[group].start}>
      {t(`add.${group}.start`)}
    </Button>
  );
  return (
    <Modal opened onClose={onClose} title={t("add")} size={560}>
      <Stack gap="sm">
        <SegmentedControl
          aria-label={t("add.group")}
          value={group}
          onChange={(value) => setGroup(value as GroupName)}
          data={groups.map((value) => ({ value, label: t(`add.${value}`) }))}
        />
        <SearchInput label={t("add.search")} value={search} onChange={setSearch} />
        <ErrorNotice error={error} />
        <div className={classes.choices}>
          {found.map((target) => {
            const checked = findTile(tiles, target.subject) !== undefined;
            return (
              <Group key={keyOf(target.subject)} justify="space-between" wrap="nowrap">
                <Checkbox
                  label={target.title}
                  checked={checked}
                  disabled={isFull && !checked}
                  onChange={() => toggle(target)}
                />
                <Text size="xs" c="dimmed" flex="none">
                  {t(`type.${target.type}`)}
                </Text>
              </Group>
            );
          })}
          {found.length === 0 &&
            (isPending ? (
              <Loading />
            ) : (
              <Empty
                title={t(offered.length ? "noMatch" : `add.${group}.none`)}
                action={offered.length === 0 && start}
              />
            ))}
        </div>
        <Group justify="space-between">
          <Text c={isFull ? "yellow" : "dimmed"} role="status">
            {isFull ? t("add.full", { count: TILES_MAX }) : t("add.count", { count: tiles.length })}
          </Text>
          <Button onClick={onClose}>{t("add.done")}</Button>
        </Group>
      </Stack>
    </Modal>
  );
}
