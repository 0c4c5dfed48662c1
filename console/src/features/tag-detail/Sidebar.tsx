// A tag's settings, tests, readers and inputs.

import { Badge, Stack, Text } from "@mantine/core";
import type { Document } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { useSession } from "@/api/session";
import { useAdvanced } from "@/app/advanced";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { localeOf, useLanguage } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Facts } from "@/ui/Facts";
import { Section } from "@/ui/Section";
import { useT as useLineageT } from "../lineage/texts";
import { HealthSection } from "../tag-health/HealthSection";
import { seesHealth } from "../tag-health/queries";
import { parseDocument } from "../tags/document";
import { useT as useTagsT } from "../tags/texts";
import { kindName, levelName, sensitivityInEffect } from "../tags/words";
import classes from "./Detail.module.css";
import { References } from "./References";
import { useT } from "./texts";
import { scheduleWords, testWords } from "./words";

export function Sidebar({ tag, saved }: { tag: Tag; saved?: Document }) {
  const [t, words, f, locale] = [useT(), useTagsT(), useFormat(), localeOf(useLanguage())];
  const [session, lineage] = [useSession(), useLineageT()];
  const tests = saved && parseDocument(saved.json).tests;
  const advanced = useAdvanced();
  const facts = [
    advanced && { label: t("identifier"), value: tag.name },
    { label: words("column.kind"), value: kindName(words, tag.kind) },
    {
      label: words("folder"),
      value: tag.category && (
        <Link to={withFragment(paths.tags(), { folder: tag.category })}>{tag.category}</Link>
      ),
    },
    { label: words("level"), value: levelName(words, tag.level) },
    { label: words("sensitivity"), value: sensitivityInEffect(words, tag) },
    { label: words("owner"), value: tag.owner },
    tag.creator !== "" && { label: words("creator"), value: tag.creator },
    { label: t("schedule"), value: scheduleWords(t, locale, tag) },
    tag.liveNowUnixUs !== undefined && { label: t("liveNow"), value: f.time(tag.liveNowUnixUs) },
    tag.nextDueUnixUs !== undefined && { label: t("nextRun"), value: f.time(tag.nextDueUnixUs) },
    tag.missed > 0 && { label: t("missed"), value: f.number(tag.missed) },
    { label: t("timezone"), value: tag.timezone || f.zone },
    saved && {
      label: t("origin"),
      value: t(saved.origin === "console" ? "origin.console" : "origin.repository"),
    },
    saved?.changedUnixUs !== undefined && {
      label: t("changed"),
      value: `${f.time(saved.changedUnixUs)} ${saved.author}`,
    },
  ];
  return (
    <Stack>
      <Section title={t("about")}>
        <Facts items={facts} />
      </Section>
      {seesHealth(session) && <HealthSection name={tag.name} />}
      <Section title={t("tests")}>
        {tag.tests.length === 0 && <Text c="dimmed">{t("tests.none")}</Text>}
        <ul className={classes.lines}>
          {tag.tests.map((test, index) => (
            <li key={test}>
              <span>{tests?.[index] ? testWords(t, words, f, tests[index]) : test}</span>
              {tag.failing?.tests.some((failed) => failed.test === test) && (
                <Badge color="red">{t("test.failed")}</Badge>
              )}
            </li>
          ))}
        </ul>
      </Section>
      {saved && (
        <Section
          title={t("readers")}
          actions={<Link to={paths.lineage(`tag:${tag.name}`)}>{lineage("title")}</Link>}
        >
          {saved.readers.length > 0 ? (
            <References references={saved.readers} />
          ) : (
            <Text c="dimmed">{t("readers.none")}</Text>
          )}
        </Section>
      )}
      {saved && saved.inputs.length > 0 && (
        <Section title={t("inputs")}>
          <References references={saved.inputs} />
        </Section>
      )}
    </Stack>
  );
}
