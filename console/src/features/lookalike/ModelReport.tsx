// A model's quality, its strongest features, and the terms of one person's score.
import { Button, Group, Stack, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { call, useLoad } from "@/api";
import { IdentityService } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import {
  type LookalikeFeature,
  type LookalikeResponse,
  LookalikeService,
} from "@/api/gen/tagma/insight/v1/lookalike_service_pb";
import { useSession } from "@/api/session";
import { Bar } from "@/charts/Bar";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { PersonLink } from "@/ui/PersonLink";
import { Section } from "@/ui/Section";
import { useTagValues } from "../tags/values";
import { useTagNames } from "./inputs";
import { featureValue, OMISSIONS, type Spec, verdict } from "./model";
import { useT } from "./texts";

export function ModelReport({
  title,
  spec,
  found,
}: {
  title: string;
  spec: Spec;
  found: LookalikeResponse;
}) {
  const [t, f, names, { can }] = [useT(), useFormat(), useTagNames(), useSession()];
  const { auc, leftOut } = found;
  const omitted = OMISSIONS.map((reason) => ({
    label: t(`left.${reason}`),
    value: names(
      Object.keys(leftOut)
        .filter((tag) => leftOut[tag] === reason)
        .sort(),
    ),
  }));
  return (
    <Stack>
      <Section title={title}>
        <Facts
          items={[
            auc !== undefined && {
              label: t("auc"),
              value: (
                <>
                  <b>{auc.toFixed(3)}</b> {t(`auc.${verdict(auc, found.warningDetails)}`)}
                </>
              ),
            },
            {
              label: t("source"),
              value: t("sourceSize", {
                people: f.number(found.source),
                held: f.number(found.heldOut),
              }),
            },
            { label: t("tags"), value: f.number(found.tags.length) },
            ...omitted.filter(({ value }) => value),
          ]}
        />
      </Section>
      <Section title={t("features")} flush>
        <Features label={t("features")} features={found.features} tags={found.tags} />
      </Section>
      {can("lookup") && <Explanation spec={spec} />}
    </Stack>
  );
}

function Features({
  label,
  features,
  tags,
}: { label: string } & Pick<LookalikeResponse, "features" | "tags">) {
  const [t, f, values] = [useT(), useFormat(), useTagValues()];
  const tagOf = ({ tag }: LookalikeFeature) =>
    tags.find(({ name }) => name === tag) ?? { name: tag, kind: "" };
  const largest = Math.max(...features.map(({ weight }) => Math.abs(weight)));
  return (
    <DataTable<LookalikeFeature>
      label={label}
      rows={features}
      rowKey={(_, index) => index}
      maxHeight={440}
      columns={[
        { key: "tag", header: t("tag"), cell: (row) => f.name(tagOf(row)) },
        { key: "value", header: t("value"), cell: (row) => featureValue(f, values, row) },
        {
          key: "source",
          header: t("sourceShare"),
          align: "right",
          cell: (row) => f.percent(row.sourceShare),
        },
        {
          key: "rest",
          header: t("restShare"),
          align: "right",
          cell: (row) => f.percent(row.restShare),
        },
        {
          key: "weight",
          header: t("weight"),
          align: "right",
          width: 160,
          sortBy: ({ weight }) => weight,
          cell: ({ weight }) => (
            <>
              {weight > 0 && "+"}
              {f.number(weight)}
              <Bar
                share={Math.abs(weight) / largest}
                color={weight < 0 ? "var(--muted)" : undefined}
              />
            </>
          ),
        },
      ]}
    />
  );
}

function Explanation({ spec }: { spec: Spec }) {
  const [t, f] = [useT(), useFormat()];
  // An identifier never goes into the URL.
  const [typed, setTyped] = useState("");
  const [value, setValue] = useState("");
  const query = useLoad(
    ["lookalike person", spec, value],
    async ({ at, signal }) => {
      const { people } = await call(
        IdentityService.method.findPeople,
        { value, logIndex: at.logIndex },
        { signal },
      );
      return await Promise.all(
        people.map(({ oneid }) =>
          call(
            LookalikeService.method.lookalike,
            { spec, at, person: `oneid:${oneid}` },
            { signal },
          ),
        ),
      );
    },
    { enabled: Boolean(value) },
  );
  return (
    <Section title={t("explain")}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          setValue(typed.trim());
        }}
      >
        <Group gap="xs">
          <TextInput
            w={280}
            aria-label={t("explain.person")}
            placeholder={t("explain.person")}
            value={typed}
            onChange={(event) => setTyped(event.currentTarget.value)}
          />
          <Button type="submit" variant="default">
            {t("explain.submit")}
          </Button>
        </Group>
      </form>
      {value && (
        <Loaded query={query}>
          {(people) =>
            people.length === 0 ? (
              <Text mt="sm" c="dimmed">
                {t("explain.nobody")}
              </Text>
            ) : (
              people.map(({ explanation, tags }) => {
                const oneid = String(explanation?.oneid);
                const label = t("explain.score", { score: f.number(explanation?.score) });
                return (
                  <div key={oneid}>
                    <Text my="sm" fw={600}>
                      <PersonLink oneid={oneid} /> · {label}
                    </Text>
                    <Features label={label} features={explanation?.features ?? []} tags={tags} />
                  </div>
                );
              })
            )
          }
        </Loaded>
      )}
    </Section>
  );
}
