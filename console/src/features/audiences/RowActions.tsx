// The menu of one audience, its delete dialog, and links to what uses it.
import { ActionIcon, Menu, Stack, Text } from "@mantine/core";
import { Copy, Ellipsis, Filter, Pencil, Send, Trash2 } from "lucide-react";
import { Fragment } from "react";
import { write } from "@/api";
import { useSegments, useTags } from "@/api/catalog";
import { deleteDocument } from "@/api/documents";
import { ListService } from "@/api/gen/tagma/segment/v1/list_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { definitionPath, paths } from "@/app/paths";
import { useT as useAppT } from "@/app/texts";
import { PinnedNote } from "@/features/dashboards/PinnedNote";
import { useCommon, useLanguage } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { notify } from "@/ui/notify";
import type { AudienceRow, Reader } from "./rows";
import { useT } from "./texts";

export function ReaderLinks({ readers }: { readers: Reader[] }) {
  const [f, language, tags, segments] = [
    useFormat(),
    useLanguage(),
    useTags().data?.tags,
    useSegments().data?.segments,
  ];
  return readers.map(({ kind, name }, index) => {
    const known = kind === "tag" ? tags : kind === "segment" ? segments : [];
    const label = f.name(known?.find((each) => each.name === name) ?? { name });
    const to = definitionPath(kind, name);
    return (
      <Fragment key={`${kind} ${name}`}>
        {index > 0 && (language === "zh" ? "、" : ", ")}
        {to ? <Link to={to}>{label}</Link> : label}
      </Fragment>
    );
  });
}

export function RowActions({ row, onDelete }: { row: AudienceRow; onDelete(): void }) {
  const [t, common, f, { can }] = [useT(), useCommon(), useFormat(), useSession()];
  const app = useAppT();
  const mayDefine = can("define_segments");
  return (
    <Menu position="bottom-end">
      <Menu.Target>
        <ActionIcon variant="subtle" color="gray" aria-label={t("actions", { name: f.name(row) })}>
          <Ellipsis size={16} />
        </ActionIcon>
      </Menu.Target>
      <Menu.Dropdown>
        {mayDefine && row.kind === "dynamic" && (
          <Menu.Item
            component={Link}
            to={paths.editAudience(row.name)}
            leftSection={row.readOnly ? <Copy size={16} /> : <Pencil size={16} />}
          >
            {common(row.readOnly ? "duplicate" : "edit")}
          </Menu.Item>
        )}
        <Menu.Item
          component={Link}
          to={paths.audienceBuilder(row.people)}
          leftSection={<Filter size={16} />}
        >
          {t("refine")}
        </Menu.Item>
        {can("deliver") && (
          <Menu.Item
            component={Link}
            to={paths.deliver(row.people, f.name(row))}
            leftSection={<Send size={16} />}
          >
            {app("deliver")}
          </Menu.Item>
        )}
        {mayDefine && !row.readOnly && (
          <Menu.Item c="var(--danger)" leftSection={<Trash2 size={16} />} onClick={onDelete}>
            {common("delete")}
          </Menu.Item>
        )}
      </Menu.Dropdown>
    </Menu>
  );
}

export function DeleteDialog({ row, onClose }: { row: AudienceRow; onClose(): void }) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const name = f.name(row);
  const blocked = row.readers.length > 0;
  async function remove() {
    if (row.kind === "dynamic") await deleteDocument("segment", row);
    else await write(ListService.method.deleteList, { name: row.name });
    notify(t("delete.done", { name }));
  }
  return (
    <ConfirmDialog
      opened
      danger
      disabled={blocked}
      title={t("delete.title", { name })}
      confirmLabel={common("delete")}
      onConfirm={remove}
      onClose={onClose}
    >
      {blocked ? (
        <Stack gap="xs">
          <Text>{t("delete.blocked")}</Text>
          <div>
            <ReaderLinks readers={row.readers} />
          </div>
        </Stack>
      ) : (
        t(row.kind === "dynamic" ? "delete.dynamic" : "delete.list")
      )}
      {!blocked && row.kind === "dynamic" && (
        <PinnedNote tiles={[{ segment: row.name }, { segment_trend: row.name }]} />
      )}
    </ConfirmDialog>
  );
}
