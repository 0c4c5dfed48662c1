// A person's summary, tags and recent activity, beside their identifiers and audiences.
import { Checkbox, Group, Select, Stack } from "@mantine/core";
import { Tags } from "lucide-react";
import { useState } from "react";
import { useRead, useRpc } from "@/api";
import { useBusinessEvents } from "@/api/businessEvents";
import type { ExplainResponse } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import {
  type ProfileResponse,
  ProfileService,
} from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { useFragment } from "@/app/navigation";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { matches } from "@/ui/pinyin";
import { SearchInput } from "@/ui/SearchInput";
import { Warnings } from "@/ui/Warnings";
import { useSummarizedTags } from "./KeyFigures";
import { CONSENT_TABLE } from "./outcomes";
import { ProfileAside } from "./ProfileAside";
import { ProfileSectionCard } from "./ProfileSectionCard";
import classes from "./person.module.css";
import { Summary } from "./Summary";
import { categorySections, templateSections } from "./sections";
import { RecentActivity } from "./TimelineTab";
import { useT } from "./texts";

/** Choices beside the templates. Neither can be the name of one. */
const AUTOMATIC = "-auto";
const EVERYTHING = "-all";

const ROWS_PER_TABLE = 3;

interface Filter {
  search: string;
  showEmpty: boolean;
  /** The names of tags to leave out. */
  omitted: string[];
}

function Sections({ profile, search, showEmpty, omitted }: { profile: ProfileResponse } & Filter) {
  const t = useT();
  const others = profile.tags.filter(({ name }) => !omitted.includes(name));
  const tags = others.filter(
    (tag) =>
      (showEmpty || tag.value !== undefined) &&
      matches(search, tag.name, tag.value ?? "", ...Object.values(tag.display)),
  );
  // The rows of purchases appear as orders in the recent activity.
  const purchases =
    useBusinessEvents().data?.events.filter(({ kind }) => kind === "purchase") ?? [];
  const orderTables = purchases.flatMap(({ sources }) => sources.map(({ table }) => table));
  const tables = profile.tables.filter(
    ({ name }) => name !== CONSENT_TABLE && !orderTables.includes(name),
  );
  const sections = profile.template
    ? templateSections(profile.template, { ...profile, tags: others, tables }).filter(
        (section) => section.tags.length + section.tables.length > 0 || section.segments,
      )
    : categorySections(tags, t("profile.uncategorized"));
  return (
    <Stack>
      <Warnings of={{ warnings: profile.problems, warningDetails: profile.problemDetails }} />
      <Warnings of={profile} />
      {sections.map((section, index) => (
        <ProfileSectionCard key={index} section={section} />
      ))}
      {sections.length === 0 && (search || others.length === profile.tags.length) && (
        <Empty
          icon={Tags}
          title={search ? t("profile.noMatch", { search }) : t("profile.noTags")}
          description={!search && t("profile.noTagsHint")}
        />
      )}
    </Stack>
  );
}

export function ProfileTab({ identity }: { identity: ExplainResponse }) {
  const [t, f] = [useT(), useFormat()];
  const [choice, setChoice] = useFragment("template", AUTOMATIC);
  const [search, setSearch] = useState("");
  const [showEmpty, setShowEmpty] = useState(false);
  const templates = useRpc(ProfileService.method.listTemplates, {}).data?.templates ?? [];
  const profile = useRead(ProfileService.method.profile, {
    person: `oneid:${identity.oneid}`,
    template: choice === AUTOMATIC || choice === EVERYTHING ? "" : choice,
    withoutTemplate: choice === EVERYTHING,
    rows: choice === EVERYTHING ? 0 : ROWS_PER_TABLE,
  });
  const summarized = useSummarizedTags();
  const omitted = choice === EVERYTHING || (search && !profile.data?.template) ? [] : summarized;
  const used = profile.data?.template;
  const automatic =
    choice === AUTOMATIC && profile.data && !profile.isPlaceholderData
      ? t("profile.matched", { name: used ? f.name(used) : t("profile.everything") })
      : t("profile.automatic");
  return (
    <div className={classes.profile}>
      <Stack miw={0}>
        <Summary key={identity.oneid} oneid={identity.oneid} />
        <Group gap="sm">
          {(templates.length > 0 || choice !== AUTOMATIC) && (
            <Select
              aria-label={t("profile.template")}
              w={240}
              allowDeselect={false}
              value={choice}
              onChange={(value) => setChoice(value ?? AUTOMATIC)}
              data={[
                { value: AUTOMATIC, label: automatic },
                ...templates.map((one) => ({ value: one.name, label: f.name(one) })),
                { value: EVERYTHING, label: t("profile.everything") },
              ]}
            />
          )}
          {profile.data && !used && (
            <>
              <SearchInput value={search} onChange={setSearch} label={t("profile.searchTags")} />
              <Checkbox
                label={t("profile.showEmpty")}
                checked={showEmpty}
                onChange={(event) => setShowEmpty(event.currentTarget.checked)}
              />
            </>
          )}
        </Group>
        <Loaded query={profile} height={320}>
          {(data) => <Sections profile={data} {...{ search, showEmpty, omitted }} />}
        </Loaded>
        <RecentActivity oneid={identity.oneid} />
      </Stack>
      <ProfileAside identity={identity} />
    </div>
  );
}
