// The match rate, overlaps and TGI of a partner audience.
import { MultiSelect, Stack } from "@mantine/core";
import { call, useLoad } from "@/api";
import { useLists, useSegments } from "@/api/catalog";
import type { ValueTgi } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import {
  type AnalyzePartnerResponse,
  PartnerService,
} from "@/api/gen/tagma/insight/v1/partner_service_pb";
import { expressionOf, inList, inSegment } from "@/api/people";
import { useFragment } from "@/app/navigation";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { filterOptions } from "../people-panel/options";
import { useTagValues } from "../tags/values";
import { useT } from "./texts";

const AUDIENCES_MAX = 16;

export function Analysis({ name }: { name: string }) {
  const [t, f] = [useT(), useFormat()];
  const options = (useSegments().data?.segments ?? []).map((segment) => ({
    value: segment.name,
    label: f.name(segment),
  }));
  // The server lists it only to users who may see its people.
  const mayList = useLists().data?.lists.some((list) => list.name === name);
  const [asked, setAsked] = useFragment("with");
  const chosen = options.filter(({ value }) => asked.split(",").includes(value));
  const query = useLoad(["partner", name, chosen], async ({ at, signal }) => {
    const others = chosen.map(({ value, label }) => ({
      title: label,
      people: { tree: inSegment(value) },
    }));
    const audiences = others.map(({ people }) => ({ expression: expressionOf(people) }));
    const found = await call(
      PartnerService.method.analyzePartner,
      { name, audiences, at },
      { signal },
    );
    return {
      found,
      overlaps: others.map((other, index) => ({ ...other, ...found.overlaps[index] })),
    };
  });
  return (
    <Loaded query={query} height={400}>
      {({ found, overlaps }) => (
        <Stack>
          <Section>
            <Facts
              items={[
                {
                  label: t("matched"),
                  value: (
                    <PeopleCount
                      count={found.count}
                      title={name}
                      people={mayList ? { tree: inList(name) } : undefined}
                    />
                  ),
                },
                { label: t("matchRate"), value: f.share(found.count, found.partner?.hashes) },
                { label: t("coverage"), value: f.share(found.count, found.population) },
                { label: t("minimum"), value: f.number(found.partner?.minGroupSize) },
                { label: t("imported"), value: f.time(found.partner?.importedUnixUs) },
              ]}
            />
          </Section>
          <Section title={t("overlap")} flush>
            <MultiSelect
              m="md"
              searchable
              hidePickedOptions
              aria-label={t("overlap.choose")}
              placeholder={t("overlap.choose")}
              maxValues={AUDIENCES_MAX}
              filter={filterOptions}
              data={options}
              value={chosen.map(({ value }) => value)}
              onChange={(next) => setAsked(next.join(","))}
            />
            {overlaps.length > 0 && (
              <DataTable
                label={t("overlap")}
                rows={overlaps}
                rowKey={(_, index) => index}
                columns={[
                  { key: "title", header: t("audience"), cell: (row) => row.title },
                  {
                    key: "people",
                    header: t("people"),
                    align: "right",
                    cell: ({ audience, people, title }) => (
                      <PeopleCount count={audience} people={people} title={title} />
                    ),
                  },
                  {
                    key: "both",
                    header: t("matched"),
                    align: "right",
                    cell: ({ both }) => (both === undefined ? t("withheld") : f.number(both)),
                  },
                  {
                    key: "share",
                    header: t("share"),
                    align: "right",
                    cell: (row) => f.share(row.both, row.audience),
                  },
                ]}
              />
            )}
          </Section>
          <Traits found={found} />
        </Stack>
      )}
    </Loaded>
  );
}

function Traits({ found }: { found: AnalyzePartnerResponse }) {
  const [t, f, shown] = [useT(), useFormat(), useTagValues()];
  const tagOf = ({ tag }: ValueTgi) =>
    found.tags.find(({ name }) => name === tag) ?? { name: tag, kind: "" };
  return (
    <Section
      title={t("traits")}
      description={t("traits.withheld", { values: f.number(found.withheld) })}
      flush
    >
      <DataTable<ValueTgi>
        label={t("traits")}
        rows={found.values}
        rowKey={(_, index) => index}
        maxHeight={560}
        columns={[
          {
            key: "tag",
            header: t("tag"),
            cell: (row) => f.name(tagOf(row)),
            sortBy: (row) => f.name(tagOf(row)),
          },
          {
            key: "value",
            header: t("value"),
            cell: (row) => shown.group(tagOf(row).name, row.group),
          },
          {
            key: "people",
            header: t("matched"),
            align: "right",
            cell: (row) => f.number(row.target),
            sortBy: (row) => row.target,
          },
          {
            key: "share",
            header: t("share"),
            align: "right",
            cell: (row) => f.share(row.target, row.targetWithValue),
          },
          {
            key: "all",
            header: t("everybody"),
            align: "right",
            cell: (row) => f.share(row.baseline, row.baselineWithValue),
          },
          {
            key: "tgi",
            header: t("tgi"),
            align: "right",
            cell: (row) => row.tgi?.toFixed(0),
            sortBy: (row) => row.tgi,
          },
        ]}
      />
    </Section>
  );
}
