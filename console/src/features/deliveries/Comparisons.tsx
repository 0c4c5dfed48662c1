// The random tests of a report: each arm against the first, and whether one has won.
import { Badge, Box, Group, Stack, Text } from "@mantine/core";
import type {
  Comparison,
  ComparisonArm,
  GetReportResponse,
} from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Section } from "@/ui/Section";
import { Range } from "./Money";
import { LedgerCount } from "./Outcomes";
import { useT } from "./texts";
import { useWords } from "./words";

const VERDICTS = ["no_difference", "no_metric", "unequal_skips"] as const;
const METRICS = ["revenue", "clicks"] as const;

interface Props {
  report: GetReportResponse;
  title: string;
  stepName(id: string): string;
}

function useColumns({ arms, winner }: Comparison, { report, title }: Props) {
  const [t, f, words] = [useT(), useFormat(), useWords()];
  const baseline = arms[0]?.row?.name ?? "";
  const difference = (
    key: "conversionDifference" | "revenueDifference" | "clickDifference",
    format: (value: number) => string,
  ): Column<ComparisonArm> | false =>
    arms.some((arm) => arm[key]) && {
      key,
      header: t(`test.${key}`, { baseline }),
      align: "right",
      cell: (arm) => <Range of={arm[key]} format={format} />,
    };
  const columns: (Column<ComparisonArm> | false)[] = [
    {
      key: "name",
      header: t("test.arm"),
      cell: ({ row }) => (
        <Group gap="xs" wrap="nowrap">
          {row?.name}
          {row?.name === winner && <Badge color="green">{t("test.winner")}</Badge>}
        </Group>
      ),
    },
    {
      key: "people",
      header: t("column.people"),
      align: "right",
      cell: ({ row }) => <LedgerCount {...row?.people} title={`${title} · ${row?.name}`} />,
    },
    report.hasGoal && {
      key: "rate",
      header: t("column.rate"),
      align: "right",
      cell: ({ row }) => f.share(row?.converted?.count, row?.people?.count),
    },
    difference("conversionDifference", words.points),
    difference("revenueDifference", words.amount),
    difference("clickDifference", words.points),
    arms.some(({ row }) => row?.uplift) && {
      key: "uplift",
      header: t("test.uplift"),
      align: "right",
      cell: ({ row: { uplift } = {} }) => (
        <Range of={uplift && { ...uplift, value: uplift.difference }} format={words.points} />
      ),
    },
    arms.some(({ row }) => row?.incrementalRevenue) && {
      key: "incremental",
      header: t("column.incremental"),
      align: "right",
      cell: ({ row }) => <Range of={row?.incrementalRevenue} format={words.amount} />,
    },
  ];
  return columns.filter((column) => column !== false);
}

function Test({ comparison, ...props }: Props & { comparison: Comparison }) {
  const [t, columns] = [useT(), useColumns(comparison, props)];
  const { step, layer, generation, verdict, winner, metric } = comparison;
  const name = [
    step ? props.stepName(step) : t("test.variants"),
    comparison.isFallback && t("test.fallback"),
    layer,
    generation > 1 && t("test.generation", { generation }),
  ]
    .filter(Boolean)
    .join(" · ");
  const conclusion = winner
    ? t(`test.wins.${METRICS.find((each) => each === metric) ?? "conversion"}`, { winner })
    : t(`test.${VERDICTS.find((each) => each === verdict) ?? "undecided"}`);
  return (
    <div data-testid="comparison">
      <Box px="md" pb="xs">
        <Text fw={600}>{name}</Text>
        <Text>{conclusion}</Text>
        {comparison.holdoutNotComparable && (
          <Text size="xs" c="dimmed">
            {t("test.noHoldout")}
          </Text>
        )}
      </Box>
      <DataTable label={name} rows={comparison.arms} rowKey={(_, at) => at} columns={columns} />
    </div>
  );
}

export function Comparisons(props: Props) {
  const [t, { comparisons }] = [useT(), props.report];
  if (comparisons.length === 0) return null;
  return (
    <Section flush title={t("test.title")} description={t("test.note")}>
      <Stack>
        {comparisons.map((comparison, index) => (
          <Test key={index} comparison={comparison} {...props} />
        ))}
      </Stack>
    </Section>
  );
}
