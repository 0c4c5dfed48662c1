// How people move between the values of a tag from one version to another.
import { Button, Group, Select, Stack } from "@mantine/core";
import { Layers } from "lucide-react";
import type { ReactNode } from "react";
import { useRead, useReadPoint, useRpc } from "@/api";
import { useSegments, useTags } from "@/api/catalog";
import { HistoryService } from "@/api/gen/tagma/insight/v1/history_service_pb";
import { type Tag, TagService, type Version } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { expressionOf, inSegment } from "@/api/people";
import { Link, setFragment, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { EmptyAudience } from "@/features/analysis/AudiencePart";
import { filterOptions } from "@/features/people-panel/options";
import { Distribution } from "@/features/tag-detail/Distribution";
import { stageTag } from "@/features/tags/values";
import { Trend } from "@/features/trend/Trend";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { Flow, Matrix } from "./Transitions";
import { useT } from "./texts";

export default function Screen() {
  const [t, f, query, [chosen]] = [useT(), useFormat(), useTags(), useFragment("tag")];
  const tags = (query.data?.tags ?? []).filter(
    ({ kind, newest, text }) => newest && !text && (kind === "category" || kind === "bool"),
  );
  const tag = tags.find(({ name }) => name === chosen) ?? stageTag(tags) ?? tags[0];
  const shown = useRpc(TagService.method.show, tag && { name: tag.name });
  const index = useReadPoint()?.logIndex ?? 0n;
  const select = (
    <Select
      label={t("tag")}
      searchable
      filter={filterOptions}
      allowDeselect={false}
      value={tag?.name}
      onChange={(next) => setFragment({ tag: next ?? undefined, from: undefined, to: undefined })}
      data={tags.map((each) => ({ value: each.name, label: f.name(each) }))}
    />
  );
  const action = (
    <Button variant="default" component={Link} to={paths.tags()}>
      {t("noTags.action")}
    </Button>
  );
  return (
    <Page title={t("title")}>
      {tag ? (
        <Loaded query={shown} height={400}>
          {({ tag: loaded = tag, versions }) =>
            index > 0n && (
              <Comparison
                tag={loaded}
                select={select}
                versions={versions
                  .filter(({ logIndex }) => logIndex <= index)
                  .sort((a, b) => Number(b.version - a.version))}
              />
            )
          }
        </Loaded>
      ) : (
        <Loaded query={query} height={400}>
          {() => <Empty icon={Layers} title={t("noTags")} action={action} />}
        </Loaded>
      )}
    </Page>
  );
}

/** `versions` are those that the read point has, newest first. */
function Comparison({
  tag,
  versions,
  select,
}: {
  tag: Tag;
  versions: Version[];
  select: ReactNode;
}) {
  const [t, f, common, segments] = [useT(), useFormat(), useCommon(), useSegments()];
  const [[askedFrom, setFrom], [askedTo, setTo]] = [useFragment("from"), useFragment("to")];
  const [audience, setAudience] = useFragment("in");
  const pick = (among: Version[], asked: string) =>
    among.find(({ version }) => String(version) === asked) ?? among[0];
  const later = versions.slice(0, -1);
  const to = pick(later, askedTo);
  const earlier = versions.filter(({ version }) => to && version < to.version);
  const from = pick(earlier, askedFrom);
  const query = useRead(
    HistoryService.method.transitions,
    from &&
      to && {
        tag: tag.name,
        fromVersion: from.version,
        toVersion: to.version,
        audience: audience
          ? { expression: expressionOf({ tree: inSegment(audience) }) }
          : undefined,
      },
  );
  const nameOf = (number: bigint) =>
    t("version", {
      version: String(number),
      time: f.time(versions.find(({ version }) => version === number)?.asOfUnixUs),
    });
  const options = (among: Version[]) =>
    among.map(({ version }) => ({ value: String(version), label: nameOf(version) }));
  return (
    <Stack>
      <Group>
        {select}
        {from && to && (
          <>
            <Select
              label={t("from")}
              w={260}
              allowDeselect={false}
              data={options(earlier)}
              value={String(from.version)}
              onChange={(next) => setFrom(next ?? "")}
            />
            <Select
              label={t("to")}
              w={260}
              allowDeselect={false}
              data={options(later)}
              value={String(to.version)}
              onChange={(next) => setTo(next ?? "")}
            />
            <Select
              label={t("audience")}
              searchable
              filter={filterOptions}
              allowDeselect={false}
              value={audience}
              onChange={(next) => setAudience(next ?? "")}
              data={[
                { value: "", label: common("everybody") },
                ...(segments.data?.segments ?? []).map((each) => ({
                  value: each.name,
                  label: f.name(each),
                })),
              ]}
            />
          </>
        )}
      </Group>
      {from ? (
        <Loaded query={query} height={400}>
          {(matrix) =>
            matrix.count ? (
              <Stack>
                <Warnings of={matrix} />
                <Flow
                  tag={tag}
                  matrix={matrix}
                  headings={[matrix.fromVersion, matrix.toVersion].map(nameOf)}
                />
                <Matrix tag={tag} matrix={matrix} />
              </Stack>
            ) : (
              <EmptyAudience />
            )
          }
        </Loaded>
      ) : (
        <Section
          title={t("layers")}
          description={
            tag.nextDueUnixUs
              ? t("oneVersion.due", { time: f.time(tag.nextDueUnixUs) })
              : t("oneVersion")
          }
        >
          <Distribution tag={tag} />
        </Section>
      )}
      {!(from && audience) && <Trend tag={tag} />}
    </Stack>
  );
}
