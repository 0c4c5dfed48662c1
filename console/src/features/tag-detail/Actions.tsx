// Running, editing, copying and deleting a tag.
import { ActionIcon, Button, Menu } from "@mantine/core";
import { Ellipsis } from "lucide-react";
import { useState } from "react";
import { problemOf, refresh, useWrite, write } from "@/api";
import type { Document } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { type Tag, TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { useSession } from "@/api/session";
import { go, Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { notify, notifyError } from "@/ui/notify";
import { EditScoreTag } from "../lookalike/ScoreTag";
import { TagPeopleButton } from "../manual-tags/TagPeopleButton";
import { mayManageTag } from "../tags/access";
import { References } from "./References";
import { useT } from "./texts";

export function RunButton({
  tag,
  primary,
  running,
}: {
  tag: Tag;
  primary?: boolean;
  running?: boolean;
}) {
  const [t, run] = [useT(), useWrite(TagService.method.run)];
  return (
    <Button
      variant={primary ? "filled" : "default"}
      loading={run.isPending}
      disabled={running}
      onClick={() =>
        run.mutate({ names: [tag.name], noWait: true }, { onError: (error) => notifyError(error) })
      }
    >
      {t("run")}
    </Button>
  );
}

export function Actions({ tag, saved, running }: { tag: Tag; saved: Document; running: boolean }) {
  const [t, common, f, session] = [useT(), useCommon(), useFormat(), useSession()];
  const [deleting, setDeleting] = useState(false);
  const mayRun = mayManageTag(session, tag.method, saved.origin);
  const mayEdit = mayRun && saved.origin === "console";
  const mayCopy = mayManageTag(session, tag.method, "console");
  const isScore = tag.method === "lookalike";
  const [name, isRead] = [f.name(tag), saved.readers.length > 0];
  async function remove() {
    try {
      await write(TagService.method.delete, { name: tag.name });
    } catch (error) {
      // A reader was added since the page was loaded. Reading again lists it.
      if (problemOf(error).kind === "conflict") refresh();
      throw error;
    }
    notify(t("delete.done", { name }));
    go(paths.tags(), { replace: true });
  }
  return (
    <>
      {mayRun && tag.newest && <RunButton tag={tag} running={running} />}
      {tag.method === "manual" && <TagPeopleButton name={tag.name} />}
      {mayEdit && isScore && <EditScoreTag saved={saved} />}
      {mayEdit && !isScore && (
        <Button
          variant={tag.newest ? "filled" : "default"}
          component={Link}
          to={paths.tagBuilder({ edit: tag.name })}
        >
          {common("edit")}
        </Button>
      )}
      {mayCopy && (
        <Menu>
          <Menu.Target>
            <ActionIcon variant="default" size={32} aria-label={common("more")}>
              <Ellipsis size={16} />
            </ActionIcon>
          </Menu.Target>
          <Menu.Dropdown>
            <Menu.Item
              disabled={isScore}
              onClick={() => go(withFragment(paths.tagBuilder(), { copy: tag.name }))}
            >
              {common("duplicate")}
            </Menu.Item>
            {mayEdit && (
              <Menu.Item color="red" onClick={() => setDeleting(true)}>
                {common("delete")}
              </Menu.Item>
            )}
          </Menu.Dropdown>
        </Menu>
      )}
      <ConfirmDialog
        opened={deleting}
        onClose={() => setDeleting(false)}
        title={t("delete", { name })}
        danger
        disabled={isRead}
        confirmLabel={common("delete")}
        onConfirm={remove}
        proposal={{ deleteTag: tag.name }}
      >
        {t(isRead ? "delete.refused" : "delete.about")}
        <References references={saved.readers} />
      </ConfirmDialog>
    </>
  );
}
