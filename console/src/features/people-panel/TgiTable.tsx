// TGI bars on a logarithmic scale around 100, with both shares and both numbers of people.
import { Text, Tooltip } from "@mantine/core";
import { Bar } from "@/charts/Bar";
import { PeopleMark } from "@/charts/PeopleMark";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import {
  type Titled,
  TraitCount,
  TraitTag,
  TraitValue,
  useTraitName,
  useTraitPeople,
} from "./TraitList";
import classes from "./Traits.module.css";
import { useT } from "./texts";
import { barLength, FULL_SCALE, isSignificant, isTested, type Trait, targetShare } from "./traits";

interface Props {
  traits: Trait[];
  target: Titled;
  baseline: Titled;
  columns: "all" | "compact" | "shares";
  onTag(name: string): void;
}

const SHOWN = {
  all: ["tag", "value", "bar", "index", "share", "people", "baselineShare", "baselinePeople"],
  compact: ["trait", "bar", "index", "share", "baselineShare", "people"],
  shares: ["tag", "value", "shareBar", "share", "people"],
} as const;

export function TgiTable({ traits, target, baseline, columns, onTag }: Props) {
  const t = useT();
  const f = useFormat();
  const available = {
    tag: { header: t("tgi.tag"), cell: (trait) => <TraitTag trait={trait} onTag={onTag} /> },
    value: { header: t("tgi.value"), cell: (trait) => <TraitValue trait={trait} /> },
    trait: {
      header: t("tgi.value"),
      cell: (trait) => (
        <>
          <TraitTag trait={trait} onTag={onTag} />
          <TraitValue trait={trait} />
        </>
      ),
    },
    bar: {
      header: <Scale />,
      width: columns === "all" ? "32%" : 208,
      cell: (trait) => <IndexBar trait={trait} target={target} />,
    },
    shareBar: {
      header: t("tgi.share"),
      width: "32%",
      cell: ({ value }) => <Bar share={targetShare(value)} />,
    },
    index: {
      header: t("tgi.index"),
      align: "right",
      cell: ({ value }) => (
        <Text
          span
          fw={isSignificant(value) ? 600 : undefined}
          c={isSignificant(value) ? undefined : "dimmed"}
        >
          {f.number(value.tgi === undefined ? undefined : Math.round(value.tgi))}
        </Text>
      ),
    },
    share: {
      header: t("tgi.share"),
      align: "right",
      cell: ({ value }) => f.share(value.target, value.targetWithValue),
    },
    people: {
      header: t("tgi.people"),
      align: "right",
      cell: (trait) => <TraitCount trait={trait} side={target} count={trait.value.target} />,
    },
    baselineShare: {
      header: t("tgi.baselineShare"),
      align: "right",
      cell: ({ value }) => f.share(value.baseline, value.baselineWithValue),
    },
    baselinePeople: {
      header: t("tgi.baselinePeople"),
      align: "right",
      cell: (trait) => <TraitCount trait={trait} side={baseline} count={trait.value.baseline} />,
    },
  } satisfies Record<string, Omit<Column<Trait>, "key">>;
  return (
    <div className={classes.table} data-compact={columns === "compact" || undefined}>
      <DataTable
        label={t("tgi.label")}
        rows={traits}
        rowKey={(trait) => trait.key}
        columns={SHOWN[columns].map((key) => ({ key, ...available[key] }))}
      />
    </div>
  );
}

function Scale() {
  const f = useFormat();
  return (
    <span className={classes.scale}>
      <span>≤{f.number(100 / FULL_SCALE)}</span>
      <span>100</span>
      <span>≥{f.number(100 * FULL_SCALE)}</span>
    </span>
  );
}

function IndexBar({ trait, target }: { trait: Trait; target: Titled }) {
  const t = useT();
  const f = useFormat();
  const { value } = trait;
  const people = useTraitPeople()(trait, target);
  const length = barLength(value.tgi ?? 100);
  const tooltip = t("tgi.tooltip", {
    trait: useTraitName()(trait),
    share: f.share(value.target, value.targetWithValue),
    baseline: f.share(value.baseline, value.baselineWithValue),
  });
  return (
    <Tooltip label={tooltip} multiline maw={360}>
      <div
        className={classes.axis}
        data-side={length < 0 ? "below" : "above"}
        data-testid="tgi-bar"
      >
        <PeopleMark
          {...people}
          count={value.target}
          className={classes.bar}
          data-significant={isSignificant(value) || undefined}
          style={{ width: `${Math.abs(length) * 50}%` }}
        />
        {!isSignificant(value) && (
          <span className={classes.chance}>
            {t(isTested(value) ? "tgi.notSignificant" : "tgi.notTested")}
          </span>
        )}
      </div>
    </Tooltip>
  );
}
