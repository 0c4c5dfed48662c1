// One dashboard: its filters, its tiles, and the draft of its layout, which is in the URL.

import { ActionIcon, Badge, Button, Menu, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Ellipsis, Link2, PanelsTopLeft, Plus, SearchX } from "lucide-react";
import { useState } from "react";
import { useLoad } from "@/api";
import { deleteDocument } from "@/api/documents";
import { anyOf, hasValue, inSegment, treeOf } from "@/api/people";
import { useSession } from "@/api/session";
import { Advanced } from "@/app/advanced";
import { go, Link, setFragment, useFragmentJson, useFragmentValue } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { StaleTags } from "@/features/tags/StaleTags";
import { useCommon } from "@/i18n";
import { inOneLanguage } from "@/i18n/title";
import { copyText, saveFile } from "@/ui/browser";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded, Loading } from "@/ui/Loaded";
import { notify, notifyError } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { ScopeNote } from "@/ui/ScopeNote";
import { AddTileDialog } from "./AddTileDialog";
import { FilterBar, type Filters, useFilters } from "./Filters";
import { Grid } from "./Grid";
import { NameDialog } from "./NameDialog";
import { changeDashboard, type Dashboard, useMayEdit, useViews, yamlOf } from "./store";
import { useTargets } from "./targets";
import { useT } from "./texts";
import { areTiles, keyOf, merged, type Tile } from "./tiles";

interface Draft {
  /** The stored tiles when editing began. */
  base: Tile[];
  tiles: Tile[];
}

const isDraft = (value: unknown) => areTiles(Object(value).base) && areTiles(Object(value).tiles);
const closeDraft = () => setFragment({ draft: undefined });

export function DashboardPage({ name }: { name: string }) {
  const [t, common, mayEdit, { query, dashboards }] = [
    useT(),
    useCommon(),
    useMayEdit(),
    useViews(),
  ];
  const dashboard = dashboards.find((each) => each.name === name);
  const [inUrl, setDraft] = useFragmentJson<Draft | undefined>("draft", undefined, isDraft);
  const [adding, setAdding] = useState(false);
  const isEditable = dashboard !== undefined && mayEdit(dashboard);
  const draft = isEditable ? inUrl : undefined;
  const stored = dashboard?.keys.tiles ?? [];
  const tiles = draft?.tiles ?? stored;
  const setTiles = (next: Tile[]) => setDraft({ base: draft?.base ?? stored, tiles: next });

  const save = useMutation({
    async mutationFn({ base, tiles: mine }: Draft) {
      let isCombined = false;
      await changeDashboard(name, (newest) => {
        const combined = merged(base, mine, newest.tiles);
        isCombined = JSON.stringify(combined) !== JSON.stringify(mine);
        return { ...newest, tiles: combined };
      });
      return isCombined;
    },
    onSuccess(isCombined) {
      notify(t(isCombined ? "saved.combined" : "saved"));
      setDraft(undefined);
    },
  });
  function cancel() {
    save.reset();
    closeDraft();
  }
  const add = isEditable && (
    <Button variant="default" leftSection={<Plus size={16} />} onClick={() => setAdding(true)}>
      {t("add")}
    </Button>
  );
  const actions = draft ? (
    <>
      {add}
      <Button variant="default" onClick={cancel}>
        {common("cancel")}
      </Button>
      <Button loading={save.isPending} onClick={() => save.mutate(draft)}>
        {common("save")}
      </Button>
    </>
  ) : (
    dashboard && <Actions dashboard={dashboard} onEdit={() => setTiles(stored)} />
  );
  const isFromFile = dashboard?.document.origin === "repository";
  const hidden = dashboard?.document.hiddenTiles ?? 0;
  return (
    <Page
      title={dashboard?.title ?? name}
      description={inOneLanguage(dashboard?.keys.description)}
      parent={{ label: t("title"), to: paths.dashboards() }}
      badges={
        (draft && <Badge color="yellow">{t("editing")}</Badge>) ||
        (isFromFile && (
          <Badge color="gray" title={t("fromFile.note")}>
            {t("fromFile")}
          </Badge>
        ))
      }
      actions={actions}
    >
      <Loaded query={query} height={400}>
        {() =>
          dashboard ? (
            <Stack>
              <ErrorNotice error={save.error} />
              <ScopeNote />
              {tiles.length > 0 ? (
                <Tiles tiles={tiles} onChange={draft && setTiles} />
              ) : (
                <Empty
                  icon={PanelsTopLeft}
                  title={t(hidden ? "empty.hidden" : "empty")}
                  description={isEditable && t("empty.note")}
                  action={!draft && add}
                />
              )}
              {hidden > 0 && <Text c="dimmed">{t("hidden", { count: hidden })}</Text>}
            </Stack>
          ) : (
            !query.isPlaceholderData && <Missing tiles={inUrl?.tiles} />
          )
        }
      </Loaded>
      {adding && (
        <AddTileDialog
          tiles={tiles}
          hidden={hidden}
          onChange={setTiles}
          onClose={() => setAdding(false)}
        />
      )}
    </Page>
  );
}

function Tiles({ tiles, onChange }: { tiles: Tile[]; onChange?(tiles: Tile[]): void }) {
  const [t, { problem, ...filters }] = [useT(), useFilters()];
  return (
    <>
      <FilterBar filters={filters} />
      {onChange && !problem && <Text c="dimmed">{t("editing.note")}</Text>}
      {problem === "loading" && <Loading height={400} />}
      {problem && problem !== "loading" && (
        <Empty
          icon={SearchX}
          title={t(`invalid.${problem}`)}
          description={t(`invalid.${problem}.note`)}
        />
      )}
      {!problem && (
        <>
          <Stale tiles={tiles} filters={filters} />
          <Grid tiles={tiles} filters={filters} onChange={onChange} />
        </>
      )}
    </>
  );
}

/** One notice for the stale tags of all tiles. */
function Stale({ tiles, filters }: { tiles: Tile[]; filters: Filters }) {
  const { views } = useViews();
  const pinned = views.filter(({ name }) => tiles.some(({ view }) => view === name));
  const exprs = [filters.audience?.expr, ...pinned.map(({ keys }) => keys.audience)];
  const segments = tiles.flatMap((tile) => tile.segment ?? tile.segment_trend ?? []);
  const tags = [
    ...tiles.flatMap((tile) => tile.tag_trend ?? []),
    ...pinned.flatMap(({ keys }) => keys.events?.split_tag ?? []),
  ];
  const read = useLoad(["dashboard inputs", exprs, segments.toSorted(), tags], async (options) => {
    const trees = exprs.flatMap((expr) => (expr ? treeOf({ expr }, options) : []));
    return anyOf(...(await Promise.all(trees)), ...segments.map(inSegment), ...tags.map(hasValue));
  });
  return read.data?.operands.length ? <StaleTags tree={read.data} /> : null;
}

/** `tiles` are those of a draft, which must not be lost if another user deletes the dashboard. */
function Missing({ tiles }: { tiles?: Tile[] }) {
  const [t, { can }] = [useT(), useSession()];
  const [copying, setCopying] = useState(false);
  const action =
    tiles && can("define_segments") ? (
      <Button onClick={() => setCopying(true)}>{t("saveAs")}</Button>
    ) : (
      <Button variant="default" component={Link} to={paths.dashboards()}>
        {t("all")}
      </Button>
    );
  return (
    <>
      <Empty icon={SearchX} title={t("missing")} action={action} />
      {copying && <CopyDialog tiles={tiles ?? []} onClose={() => setCopying(false)} />}
    </>
  );
}

function Actions({ dashboard, onEdit }: { dashboard: Dashboard; onEdit(): void }) {
  const [t, common, { can }, { query, views }] = [useT(), useCommon(), useSession(), useViews()];
  const [audience, period] = [useFragmentValue("audience"), useFragmentValue("period")];
  const isEditable = useMayEdit()(dashboard);
  const [dialog, setDialog] = useState<"rename" | "copy" | "delete">();
  const close = () => setDialog(undefined);
  const { name, title } = dashboard;

  function share() {
    const link = location.origin + withFragment(paths.dashboard(name), { audience, period });
    copyText(link).then(() => notify(t("share.done")), notifyError);
  }
  async function remove() {
    await deleteDocument("view", dashboard.document);
    go(paths.dashboards());
  }
  const download = () => saveFile(`${name}.yaml`, new Blob([yamlOf(dashboard, views)]));
  return (
    <>
      <Menu>
        <Menu.Target>
          <ActionIcon aria-label={common("more")}>
            <Ellipsis size={16} />
          </ActionIcon>
        </Menu.Target>
        <Menu.Dropdown>
          {isEditable && <Menu.Item onClick={() => setDialog("rename")}>{t("rename")}</Menu.Item>}
          {isEditable && <Menu.Item onClick={() => setDialog("copy")}>{t("saveAs")}</Menu.Item>}
          <Advanced>
            <Menu.Item onClick={download}>{t("export")}</Menu.Item>
          </Advanced>
          {isEditable && (
            <Menu.Item color="red" onClick={() => setDialog("delete")}>
              {common("delete")}
            </Menu.Item>
          )}
        </Menu.Dropdown>
      </Menu>
      <Button variant="default" leftSection={<Link2 size={16} />} onClick={share}>
        {t("share")}
      </Button>
      {can("define_segments") && (
        <Button
          // Just after a save, the tiles on the screen are still the old ones.
          disabled={query.isPlaceholderData}
          onClick={isEditable ? onEdit : () => setDialog("copy")}
        >
          {isEditable ? common("edit") : t("saveAs")}
        </Button>
      )}
      {dialog === "rename" && (
        <NameDialog heading={t("rename")} renamed={dashboard} onClose={close} />
      )}
      {dialog === "copy" && <CopyDialog tiles={dashboard.keys.tiles} onClose={close} />}
      <ConfirmDialog
        opened={dialog === "delete"}
        onClose={close}
        title={t("delete.title", { name: title })}
        confirmLabel={common("delete")}
        danger
        onConfirm={remove}
      >
        {t("delete.note")}
      </ConfirmDialog>
    </>
  );
}

/** A copy omits the tiles whose targets are deleted, because those cannot be pinned again. */
function CopyDialog({ tiles, onClose }: { tiles: Tile[]; onClose(): void }) {
  const [t, { targets, isPending }] = [useT(), useTargets(tiles.some((tile) => tile.delivery))];
  if (isPending) return null;
  const exists = (tile: Tile) => targets.some(({ subject }) => keyOf(subject) === keyOf(tile));
  return (
    <NameDialog
      heading={t("saveAs")}
      tiles={tiles.filter(exists)}
      onSaved={(name) => go(paths.dashboard(name))}
      onClose={onClose}
    />
  );
}
