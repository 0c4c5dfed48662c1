// One page of the list of people.

import { Badge, Group, Text } from "@mantine/core";
import type {
  ListedPerson,
  SearchPeopleResponse,
} from "@/api/gen/tagma/profile/v1/profile_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { useOneIdTitle } from "@/app/advanced";
import { go, Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { isNumeric } from "@/features/people-panel/groups";
import { useTagValues } from "@/features/tags/values";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { typeLabel } from "./Lookup";
import { phoneText } from "./search";
import { useT } from "./texts";

export function PeopleTable({ page, tags }: { page: SearchPeopleResponse; tags: Tag[] }) {
  const [t, f, values] = [useT(), useFormat(), useTagValues()];
  const titleOf = useOneIdTitle();
  const person: Column<ListedPerson> = {
    key: "person",
    header: t("list.person"),
    cell: ({ oneid, name, matchedType }) => (
      <Group gap="xs" wrap="nowrap">
        <Link to={paths.person(oneid)} title={titleOf(oneid)}>
          <bdi>{name || t("person", { oneid })}</bdi>
        </Link>
        {matchedType && (
          <Badge color="gray">{t("search.matched", { types: typeLabel(matchedType) })}</Badge>
        )}
      </Group>
    ),
  };
  const phone: Column<ListedPerson> = {
    key: "phone",
    header: t("list.phone"),
    cell: (row) =>
      phoneText(row.phone) || (
        <Text span c="dimmed" inherit>
          {t("list.noPhone")}
        </Text>
      ),
  };
  const ofTags = tags.map(
    (tag): Column<ListedPerson> => ({
      key: `tag ${tag.name}`,
      header: f.name(tag),
      align: isNumeric(tag.kind) ? "right" : undefined,
      cell: (row) => values.text(tag.name, row.tags[tag.name]),
    }),
  );
  return (
    <DataTable
      label={t("list.label")}
      rows={page.people}
      rowKey={({ oneid }) => String(oneid)}
      columns={[person, ...(page.phoneTypes.length > 0 ? [phone] : []), ...ofTags]}
      onRowClick={({ oneid }) => go(paths.person(oneid))}
    />
  );
}
