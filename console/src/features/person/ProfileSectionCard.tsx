// One section of a profile: tag values with their age, newest rows, and audiences.
import { Group, Stack, Text } from "@mantine/core";
import { useMemo } from "react";
import { useTables, useTags } from "@/api/catalog";
import type { PersonTable, PersonTag } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { history, Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { points } from "@/features/predictions/quality";
import { useTagValues } from "@/features/tags/values";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { Section } from "@/ui/Section";
import { AudienceLinks } from "./AudienceLinks";
import classes from "./person.module.css";
import { RowSummary } from "./RowSummary";
import { rowTime } from "./rows";
import type { ProfileSection } from "./sections";
import { useT } from "./texts";

function TagValues({ tags }: { tags: PersonTag[] }) {
  const [t, f] = [useT(), useFormat()];
  const values = useTagValues();
  const definitions = useTags().data?.tags;
  const known = useMemo(() => new Map(definitions?.map((tag) => [tag.name, tag])), [definitions]);
  function shown({ name, value }: PersonTag): string {
    const { kind, method } = known.get(name) ?? {};
    if (value && method === "predict") return f.percent(Number(value));
    if (value && method === "uplift")
      return t("profile.points", { points: points(Number(value), 1) });
    if (kind !== "set" || !value) return values.text(name, value);
    return f.list(value.split(";").map((item) => values.label(name, item)));
  }
  return (
    <dl className={classes.tags}>
      {tags.map((tag) => (
        <div key={tag.name} data-tag={tag.name}>
          <dt>
            <Link to={paths.tag(tag.name)} plain>
              {f.name(tag)}
            </Link>
          </dt>
          <dd>
            <span className={classes.value} data-empty={tag.value === undefined || undefined}>
              {shown(tag)}
            </span>
            <span
              className={classes.age}
              title={
                tag.version
                  ? t("profile.computed", { time: f.time(tag.asOfUnixUs), version: tag.version })
                  : undefined
              }
            >
              {tag.version
                ? t("profile.updated", { ago: f.ago(tag.asOfUnixUs) })
                : t("profile.never")}
            </span>
          </dd>
        </div>
      ))}
    </dl>
  );
}

function NewestRows({ name, rows }: Pick<PersonTable, "name" | "rows">) {
  const [t, f] = [useT(), useFormat()];
  const table = useTables().data?.tables.find((one) => one.name === name);
  return (
    <div>
      <Group justify="space-between" mb={4}>
        <Text size="xs" c="dimmed">
          {f.name(table ?? { name })}
        </Text>
        <Text size="xs" c="dimmed">
          {rows.length > 0 ? (
            <Link to={withFragment(history.location.pathname, { tab: "timeline", tables: name })}>
              {t("profile.allRows")}
            </Link>
          ) : (
            t("profile.noRows")
          )}
        </Text>
      </Group>
      {rows.map((row, index) => {
        const { day, clock } = rowTime(row, table, f);
        return (
          <div key={index} className={classes.newestRow}>
            {day && <span className={classes.time}>{`${day} ${clock}`}</span>}
            <RowSummary row={row} table={table} />
          </div>
        );
      })}
    </div>
  );
}

export function ProfileSectionCard({ section }: { section: ProfileSection }) {
  const t = useT();
  return (
    <Section title={inOneLanguage(section.heading)}>
      <Stack>
        {section.tags.length > 0 && <TagValues tags={section.tags} />}
        {section.tables.map(({ name, rows }) => (
          <NewestRows key={name} name={name} rows={rows} />
        ))}
        {section.segments && (
          <AudienceLinks segments={section.segments} none={t("profile.inNone")} />
        )}
      </Stack>
    </Section>
  );
}
