// How an audience overlaps with others: an UpSet plot of all combinations, and a matrix of pairs.
import { Group, Stack, Text } from "@mantine/core";
import { Blend } from "lucide-react";
import type { Overlap as Combination } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { allOf, anyOf } from "@/api/people";
import { useFragmentJson } from "@/app/navigation";
import { Bar } from "@/charts/Bar";
import { HeatCell, HeatTable } from "@/charts/HeatTable";
import { PeopleMark } from "@/charts/PeopleMark";
import type { Audience } from "@/features/people-panel/queries";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { AudiencesSelect, useChoices } from "./AudienceSelect";
import classes from "./Detail.module.css";
import { AUDIENCES_MAX, COMBINED_MAX, combinations, exactlyIn, inBoth, letterOf } from "./overlaps";
import { useT } from "./texts";
import { type Compared, useCompare } from "./useCompare";

export function Overlap({ audience, ownKey }: { audience: Audience; ownKey?: string }) {
  const t = useT();
  const [keys, setKeys] = useFragmentJson<string[]>("others", [], Array.isArray);
  const choices = useChoices();
  const others = [...new Set(keys)]
    .flatMap((key) => choices.find((choice) => choice.key === key && key !== ownKey) ?? [])
    .slice(0, AUDIENCES_MAX - 1);
  const query = useCompare([audience, ...others]);
  return (
    <Stack gap="md">
      <AudiencesSelect
        value={others.map(({ key }) => key)}
        onChange={setKeys}
        max={AUDIENCES_MAX - 1}
        except={ownKey}
      />
      {others.length === 0 ? (
        <Empty
          icon={Blend}
          title={t("overlap.empty.title")}
          description={t("overlap.empty.description")}
        />
      ) : (
        <Loaded query={query} height={400}>
          {(compared) => (
            <Stack gap="md">
              {compared.sides.length <= COMBINED_MAX && <UpSet compared={compared} />}
              <Matrix compared={compared} />
            </Stack>
          )}
        </Loaded>
      )}
    </Stack>
  );
}

function UpSet({ compared: { sides, response } }: { compared: Compared }) {
  const t = useT();
  const f = useFormat();
  const rows = combinations(response);
  const union = rows.reduce((sum, { count }) => sum + count, 0n);
  const largest = Number(rows[0]?.count ?? 1n);
  const trees = sides.map(({ tree }) => tree);
  const namesOf = (positions: number[]) =>
    f.list(positions.map((position) => sides[position]?.title ?? ""));
  const people = ({ audiences, count }: Combination) => ({
    count,
    people: { tree: exactlyIn(trees, audiences) },
    title: t("overlap.only", { audiences: namesOf(audiences) }),
  });
  const dots = sides.map(({ title }, position) => ({
    key: letterOf(position),
    width: 112,
    header: (
      <span className={classes.setName} title={title}>
        {title}
      </span>
    ),
    cell: ({ audiences }: Combination) => <Dot audiences={audiences} position={position} />,
  }));
  return (
    <Section
      flush
      title={t("overlap.combinations")}
      description={t("overlap.combinationsNote")}
      actions={
        <Group gap="xs">
          <Text c="dimmed">{t("overlap.union")}</Text>
          <PeopleCount
            count={union}
            people={{ tree: anyOf(...trees) }}
            title={t("overlap.unionOf", { audiences: namesOf([...sides.keys()]) })}
          />
        </Group>
      }
    >
      <DataTable
        label={t("overlap.combinations")}
        rows={rows}
        rowKey={({ audiences }) => audiences.join()}
        columns={[
          ...dots,
          {
            key: "bar",
            header: "",
            cell: (row) => (
              <PeopleMark {...people(row)} className={classes.wide}>
                <Bar share={Number(row.count) / largest} />
              </PeopleMark>
            ),
          },
          {
            key: "people",
            header: t("overlap.people"),
            align: "right",
            width: 96,
            cell: (row) => <PeopleCount {...people(row)} />,
          },
          {
            key: "share",
            header: t("overlap.share"),
            align: "right",
            width: 80,
            cell: ({ count }) => f.share(count, union),
          },
        ]}
      />
    </Section>
  );
}

/** One dot of a row, with the parts of the line that joins the row's marked dots. */
function Dot({ audiences, position }: { audiences: number[]; position: number }) {
  const common = useCommon();
  const [first = 0, last = 0] = [audiences[0], audiences.at(-1)];
  const marked = audiences.includes(position);
  return (
    <span
      className={classes.dot}
      role="img"
      aria-label={common(marked ? "yes" : "no")}
      data-marked={marked || undefined}
      data-left={(first < position && position <= last) || undefined}
      data-right={(first <= position && position < last) || undefined}
    />
  );
}

function Matrix({ compared: { sides, response } }: { compared: Compared }) {
  const t = useT();
  const f = useFormat();
  const note =
    sides.length > COMBINED_MAX ? ` ${t("overlap.tooMany", { count: COMBINED_MAX })}` : "";
  return (
    <Section flush title={t("overlap.matrix")} description={t("overlap.matrixNote") + note}>
      <HeatTable label={t("overlap.matrix")}>
        <thead>
          <tr>
            <th scope="col">{t("overlap.audience")}</th>
            <th scope="col">{t("overlap.people")}</th>
            {sides.map(({ title }, position) => (
              <th key={letterOf(position)} scope="col" title={title}>
                {letterOf(position)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {sides.map((side, row) => {
            const size = inBoth(response, row, row);
            return (
              <tr key={letterOf(row)}>
                <th scope="row" title={side.title}>
                  <span className={classes.letter}>{letterOf(row)}</span>
                  {side.title}
                </th>
                <td>
                  <PeopleCount count={size} people={{ tree: side.tree }} title={side.title} />
                </td>
                {sides.map((other, column) => {
                  const count = inBoth(response, row, column);
                  if (row === column) return <td key={letterOf(column)}>{f.number(null)}</td>;
                  return (
                    <HeatCell
                      key={letterOf(column)}
                      heat={size ? Number(count) / Number(size) : 0}
                      count={count}
                      share={f.share(count, size)}
                      people={{ tree: allOf(side.tree, other.tree) }}
                      title={t("overlap.pair", { a: side.title, b: other.title })}
                    />
                  );
                })}
              </tr>
            );
          })}
        </tbody>
      </HeatTable>
    </Section>
  );
}
