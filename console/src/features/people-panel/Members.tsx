// The members of an audience in pages, with the columns that the user chose.
import { ActionIcon, Button, Group, Popover, Stack, Text } from "@mantine/core";
import { ChevronLeft, ChevronRight, Columns3 } from "lucide-react";
import { type ReactNode, useState } from "react";
import { collect, stream, useLoad } from "@/api";
import type { TextCell } from "@/api/gen/tagma/common/v1/text_rows_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { expressionOf } from "@/api/people";
import { useSession } from "@/api/session";
import { packTree } from "@/conditions/model/tree";
import { useTagValues } from "@/features/tags/values";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Loaded } from "@/ui/Loaded";
import { PersonLink, usePersonLabel } from "@/ui/PersonLink";
import { type ColumnChoice, ColumnPicker, useColumnChoice } from "./ColumnPicker";
import { isNumeric } from "./groups";
import type { Audience } from "./queries";
import classes from "./Traits.module.css";
import { useT } from "./texts";
import { WhyDialog } from "./WhyDialog";

/** The number of members that the server lists without the `export` permission. */
const LISTED_MAX = 1000;

interface Props {
  audience: Audience;
  pageSize: number;
  /** Further controls for the toolbar. */
  children?: ReactNode;
}

export function Members(props: Props) {
  // The position in one audience means nothing in another.
  return <MemberPages key={packTree(props.audience.tree)} {...props} />;
}

function usePage({ tree }: Audience, choice: ColumnChoice, afterOneid: bigint, size: number) {
  const { columns, tags } = choice;
  return useLoad(
    ["members", tree, columns, afterOneid, size],
    async ({ at, signal }) => {
      const request = {
        expression: expressionOf({ tree }),
        at,
        with: columns.tags,
        identifiers: columns.identifiers,
        afterOneid,
        limit: BigInt(size),
        asText: true,
        forDisplay: true,
      };
      const messages = await collect(stream(SegmentService.method.members, request, { signal }));
      const rows = messages
        .flatMap((message) => message.rows)
        .map(({ cells }) => ({
          oneid: BigInt(cells[0]?.text ?? 0),
          tags: cells.slice(1, 1 + columns.tags.length),
          identifiers: cells.slice(1 + columns.tags.length),
        }));
      const { count = 0n, remaining = 0n } = messages[0] ?? {};
      return {
        rows,
        count,
        before: Number(count - remaining),
        tags,
        identifiers: columns.identifiers,
      };
    },
    { enabled: choice.ready },
  );
}

type Page = NonNullable<ReturnType<typeof usePage>["data"]>;
type Row = Page["rows"][number];

function MemberPages({ audience, pageSize, children }: Props) {
  const t = useT();
  const f = useFormat();
  const { can } = useSession();
  const choice = useColumnChoice(audience);
  // The last OneID of each earlier page.
  const [cursors, setCursors] = useState<bigint[]>([]);
  const [explained, setExplained] = useState<bigint>();
  const query = usePage(audience, choice, cursors.at(-1) ?? 0n, pageSize);
  const page = query.data;
  const end = page ? page.before + page.rows.length : 0;
  const hasMore = page !== undefined && end < page.count;
  const atLimit = hasMore && !can("export") && end + pageSize > LISTED_MAX;

  function nextPage() {
    const last = page?.rows.at(-1);
    if (last && !query.isPlaceholderData) setCursors([...cursors, last.oneid]);
  }

  return (
    <Stack gap="xs">
      <Group gap="xs">
        <Popover position="bottom-start" width={360} trapFocus returnFocus>
          <Popover.Target>
            <Button variant="default" leftSection={<Columns3 size={16} />}>
              {t("columns.button")}
            </Button>
          </Popover.Target>
          <Popover.Dropdown>
            <ColumnPicker choice={choice} inPopover />
          </Popover.Dropdown>
        </Popover>
        {children}
        <Text c="dimmed" size="xs" ml="auto" role="status">
          {page &&
            page.rows.length > 0 &&
            t("members.range", {
              from: f.number(page.before + 1),
              to: f.number(end),
              count: page.count,
            })}
        </Text>
        <ActionIcon
          variant="default"
          aria-label={t("members.previous")}
          disabled={cursors.length === 0}
          onClick={() => setCursors(cursors.slice(0, -1))}
        >
          <ChevronLeft size={16} />
        </ActionIcon>
        <ActionIcon
          variant="default"
          aria-label={t("members.next")}
          disabled={!hasMore || atLimit}
          onClick={nextPage}
        >
          <ChevronRight size={16} />
        </ActionIcon>
      </Group>
      {atLimit && <Text c="dimmed">{t("members.limit", { count: LISTED_MAX })}</Text>}
      <Loaded query={query} height={400}>
        {(data) => <MemberTable page={data} onExplain={setExplained} />}
      </Loaded>
      {explained !== undefined && (
        <WhyDialog tree={audience.tree} oneid={explained} onClose={() => setExplained(undefined)} />
      )}
    </Stack>
  );
}

function WhyButton({ oneid, onClick }: { oneid: bigint; onClick(): void }) {
  const [t, name] = [useT(), usePersonLabel(oneid)];
  return (
    <Button
      variant="subtle"
      size="compact-sm"
      fw={400}
      px={8}
      mr={-9}
      aria-label={t("members.whyOf", { name })}
      onClick={onClick}
    >
      {t("members.why")}
    </Button>
  );
}

function MemberTable({ page, onExplain }: { page: Page; onExplain(oneid: bigint): void }) {
  const t = useT();
  const f = useFormat();
  const mayLookUp = useSession().can("lookup");
  const values = useTagValues();

  const listText = (items: string[] = []) => f.list(items) || f.value("set", null);
  const tagText = ({ name, kind }: Page["tags"][number], cell: TextCell | undefined) =>
    kind === "set"
      ? listText(cell?.items.map((item) => values.label(name, item)))
      : values.text(name, cell?.text);
  const clipped = (text: string) => (
    <span className={classes.value} title={text}>
      {text}
    </span>
  );
  const why = {
    key: "why",
    header: t("members.reason"),
    align: "right" as const,
    cell: ({ oneid }: Row) => <WhyButton oneid={oneid} onClick={() => onExplain(oneid)} />,
  };
  return (
    <DataTable
      label={t("members.label")}
      rows={page.rows}
      rowKey={({ oneid }) => String(oneid)}
      columns={[
        {
          key: "oneid",
          header: t("members.person"),
          cell: ({ oneid }) => (
            <span className={classes.value}>
              <PersonLink oneid={oneid} />
            </span>
          ),
        },
        ...page.identifiers.map((name, index) => ({
          key: `identifier ${name}`,
          header: name === "phone" || name === "email" ? t(`members.${name}`) : name,
          cell: (row: Row) => clipped(listText(row.identifiers[index]?.items)),
        })),
        ...page.tags
          .map((tag, index) => ({
            key: `tag ${tag.name}`,
            header: f.name(tag),
            align: isNumeric(tag.kind) ? ("right" as const) : undefined,
            cell: (row: Row) => clipped(tagText(tag, row.tags[index])),
          }))
          // The first column has the name already.
          .filter((_, index) => !mayLookUp || page.tags[index]?.text !== "name"),
        ...(mayLookUp ? [why] : []),
      ]}
    />
  );
}
