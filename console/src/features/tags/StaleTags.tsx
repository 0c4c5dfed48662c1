// Says which of the tags behind a number are being updated or are out of date.
import { Loader, Stack } from "@mantine/core";
import { TriangleAlert } from "lucide-react";
import { Fragment, useMemo } from "react";
import { useLoad } from "@/api";
import { useSegments, useTags } from "@/api/catalog";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { type People, treeOf } from "@/api/people";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import ui from "@/ui/ui.module.css";
import { tagsIn, useFollowedTags } from "./staleness";
import classes from "./Tags.module.css";
import { useT } from "./texts";

const NAMES_SHOWN = 5;

/** One of `people`, `tree` and `names` selects the tags. */
interface Props {
  people?: People;
  tree?: Expression;
  names?: string[];
  /** Also says what this means for a delivery. */
  sending?: boolean;
}

function useNames({ people, tree: given, names }: Props): string[] {
  const [tags, segments] = [useTags().data?.tags, useSegments().data?.segments];
  const text = people && "expr" in people ? people : undefined;
  const parsed = useLoad(
    ["tree", text],
    // The screen reports an invalid expression itself.
    async ({ signal }) => (text && (await treeOf(text, { signal }).catch(() => null))) ?? null,
    { enabled: text !== undefined },
  );
  const tree = people && "tree" in people ? people.tree : (given ?? parsed.data);
  return useMemo(
    () => names ?? (tree ? tagsIn(tree, tags ?? [], segments ?? []) : []),
    [names, tree, tags, segments],
  );
}

function TagLinks({ tags }: { tags: Tag[] }) {
  const [t, f] = [useT(), useFormat()];
  const links = tags.slice(0, NAMES_SHOWN).map((tag, index) => (
    <Fragment key={tag.name}>
      {index > 0 && f.list(["", ""])}
      <Link plain className={ui.noticeAction} to={paths.tag(tag.name)}>
        {f.name(tag)}
      </Link>
    </Fragment>
  ));
  const count = tags.length - NAMES_SHOWN;
  return count > 0 ? t.rich("stale.more", { tags: links, count }) : links;
}

export function StaleTags(props: Props) {
  const t = useT();
  const tags = useFollowedTags(useNames(props));
  const updating = tags.filter(({ stale }) => stale?.refreshing);
  const outdated = tags.filter(({ stale }) => stale && !stale.refreshing);
  if (updating.length + outdated.length === 0) return null;
  const use = props.sending ? "send" : "count";
  return (
    <Stack gap="xs" data-stale-tags>
      {updating.length > 0 && (
        <div role="status" className={`${ui.notice} ${classes.updating}`}>
          <Loader size={14} mt={4} aria-hidden />
          <span className={ui.noticeText}>
            {t.rich(`updating.${use}`, { tags: <TagLinks tags={updating} /> })}
          </span>
        </div>
      )}
      {outdated.length > 0 && (
        <div role="status" className={ui.notice} data-warning>
          <TriangleAlert size={16} />
          <span className={ui.noticeText}>
            {t.rich(`stale.${use}`, { tags: <TagLinks tags={outdated} /> })}
          </span>
        </div>
      )}
    </Stack>
  );
}
