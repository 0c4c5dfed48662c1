// A transition matrix as a Sankey diagram and as a table. An undefined value means "no value".
import { Checkbox } from "@mantine/core";
import type {
  TransitionCell,
  TransitionsResponse,
} from "@/api/gen/tagma/insight/v1/history_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { useFragment } from "@/app/navigation";
import { HeatCell, HeatTable } from "@/charts/HeatTable";
import { Sankey, seriesColor } from "@/charts/Sankey";
import { useTagValues } from "@/features/tags/values";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { useT } from "./texts";

interface Props {
  tag: Tag;
  matrix: TransitionsResponse;
}

const SIDES = ["from", "to"] as const;

function useLayers({ tag, matrix }: Props, cells = matrix.cells) {
  const [t, f, common] = [useT(), useFormat(), useCommon()];
  const shown = useTagValues();
  const ordered = shown.sorted(tag.name, matrix.values, (value) => value);
  const nameOf = (value?: string) =>
    value === undefined ? common("noValue") : shown.text(tag.name, value);
  /** The people with one value in the earlier or the later version. */
  function layer(side: (typeof SIDES)[number], value?: string) {
    const own = cells.filter((cell) => cell[`${side}Value`] === value);
    return {
      count: own.reduce((sum, { count }) => sum + count, 0n),
      people: { expr: own.map(({ segment }) => segment).join(" OR ") },
      title: t("title.layer", {
        tag: f.name(tag),
        value: nameOf(value),
        version: String(matrix[`${side}Version`]),
      }),
    };
  }
  return {
    nameOf,
    layer,
    values: [...ordered, undefined].filter((value) =>
      SIDES.some((side) => layer(side, value).count),
    ),
    indexOf: (value?: string) => (value === undefined ? -1 : ordered.indexOf(value)),
    peopleOf: ({ fromValue, toValue, count, segment }: TransitionCell) => ({
      count,
      people: { expr: segment },
      title: t("title.cell", { tag: f.name(tag), from: nameOf(fromValue), to: nameOf(toValue) }),
    }),
  };
}

export function Flow({ headings, ...props }: Props & { headings: string[] }) {
  const t = useT();
  const [moved, setMoved] = useFragment("moved");
  const cells = props.matrix.cells.filter((cell) => !moved || cell.fromValue !== cell.toValue);
  const { nameOf, layer, values, indexOf, peopleOf } = useLayers(props, cells);
  const nodes = SIDES.flatMap((side, column) =>
    values.map((value) => ({
      id: `${side}${indexOf(value)}`,
      column,
      count: layer(side, value).count,
      color: seriesColor(indexOf(value)),
      label: (
        <>
          <span title={nameOf(value)}>{nameOf(value)}</span>
          <PeopleCount {...layer(side, value)} />
        </>
      ),
    })),
  );
  const links = cells.map((cell) => ({
    ...peopleOf(cell),
    from: `from${indexOf(cell.fromValue)}`,
    to: `to${indexOf(cell.toValue)}`,
    color: seriesColor(indexOf(cell.fromValue)),
  }));
  const actions = (
    <Checkbox
      label={t("changedOnly")}
      checked={Boolean(moved)}
      onChange={() => setMoved(moved ? "" : "1")}
    />
  );
  return (
    <Section title={t("flow")} description={t("flow.note")} actions={actions}>
      {links.length ? (
        <Sankey
          label={t("flow")}
          headings={headings}
          nodes={nodes.filter(({ count }) => count)}
          links={links}
        />
      ) : (
        <Empty title={t("unchanged")} />
      )}
    </Section>
  );
}

export function Matrix(props: Props) {
  const [t, f] = [useT(), useFormat()];
  const { nameOf, layer, values, indexOf, peopleOf } = useLayers(props);
  function row(from?: string) {
    const total = layer("from", from);
    const cells = props.matrix.cells.filter(({ fromValue }) => fromValue === from);
    return (
      <tr key={indexOf(from)}>
        <th scope="row">{nameOf(from)}</th>
        <td>
          <PeopleCount {...total} />
        </td>
        {values.map((to) => {
          const cell = cells.find(({ toValue }) => toValue === to);
          if (!cell) return <td key={indexOf(to)} />;
          const share = Number(cell.count) / Number(total.count);
          return (
            <HeatCell key={indexOf(to)} {...peopleOf(cell)} heat={share} share={f.percent(share)} />
          );
        })}
      </tr>
    );
  }
  function change(value?: string) {
    const people = layer("to", value).count - layer("from", value).count;
    return `${people > 0n ? "+" : ""}${f.number(people)}`;
  }
  return (
    <Section flush title={t("matrix")} description={t("matrix.note")}>
      <HeatTable label={t("matrix")}>
        <thead>
          <tr>
            <th scope="col">{t("earlier")}</th>
            <th scope="col">{t("people")}</th>
            {values.map((value) => (
              <th key={indexOf(value)} scope="col">
                {nameOf(value)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{values.map(row)}</tbody>
        <tfoot>
          <tr>
            <th scope="row">{t("total")}</th>
            <td>{f.number(props.matrix.count)}</td>
            {values.map((value) => (
              <td key={indexOf(value)}>
                <PeopleCount {...layer("to", value)} />
              </td>
            ))}
          </tr>
          <tr>
            <th scope="row">{t("change")}</th>
            <td />
            {values.map((value) => (
              <td key={indexOf(value)}>{change(value)}</td>
            ))}
          </tr>
        </tfoot>
      </HeatTable>
    </Section>
  );
}
