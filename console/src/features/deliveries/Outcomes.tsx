// People by outcome and reason, as a bar and as a table that adds up to the audience.
import { Box, Group, Text } from "@mantine/core";
import { refresh } from "@/api";
import type { OutcomeCount } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { PeopleCount } from "@/ui/PeopleCount";
import classes from "./Deliveries.module.css";
import { inDisplayOrder, OUTCOME_COLORS, peopleWith } from "./status";
import { useT } from "./texts";
import { useWords } from "./words";

/** Progress is read from the ledger and not at the read point, so its people need a new one. */
export function LedgerCount({
  count,
  expr,
  title,
}: {
  count?: bigint;
  expr?: string;
  title: string;
}) {
  return (
    <span onClickCapture={() => count && expr && refresh()}>
      <PeopleCount count={count} people={expr ? { expr } : undefined} title={title} />
    </span>
  );
}

export function OutcomeBar({ outcomes }: { outcomes: readonly OutcomeCount[] }) {
  const [f, words] = [useFormat(), useWords()];
  const parts = Object.entries(OUTCOME_COLORS)
    .map(([name, background]) => ({ name, background, people: peopleWith(outcomes, name) }))
    .filter(({ people }) => people > 0n);
  const label = f.list(
    parts.map(({ name, people }) => `${words.name("outcome", name)} ${f.number(people)}`),
  );
  return (
    <div className={classes.outcomes} role="img" aria-label={label || "—"} title={label}>
      {parts.map(({ name, background, people }) => (
        <div key={name} style={{ flex: `${people} 0 2px`, background }} />
      ))}
    </div>
  );
}

export function OutcomeTable({
  outcomes,
  title,
}: {
  outcomes: readonly OutcomeCount[];
  title: string;
}) {
  const [t, f, words] = [useT(), useFormat(), useWords()];
  const total = outcomes.reduce((sum, { people }) => sum + people, 0n);
  const describe = ({ outcome, reason }: OutcomeCount) =>
    [title, words.name("outcome", outcome), words.name("reason", reason)]
      .filter(Boolean)
      .join(" · ");
  return (
    <DataTable
      label={t("outcomes")}
      rows={inDisplayOrder(outcomes)}
      rowKey={({ outcome, reason }) => `${outcome} ${reason}`}
      columns={[
        {
          key: "outcome",
          header: t("column.outcome"),
          cell: ({ outcome }) => (
            <Group gap="xs" wrap="nowrap">
              <Box w={8} h={8} bdrs={2} bg={OUTCOME_COLORS[outcome]} flex="none" />
              {words.name("outcome", outcome)}
            </Group>
          ),
        },
        {
          key: "reason",
          header: t("column.reason"),
          cell: ({ reason }) => words.name("reason", reason),
        },
        {
          key: "people",
          header: t("column.people"),
          align: "right",
          cell: (row) => <LedgerCount count={row.people} expr={row.expr} title={describe(row)} />,
        },
        {
          key: "share",
          header: t("column.share"),
          align: "right",
          width: 96,
          cell: ({ people }) => <Text c="dimmed">{f.share(people, total)}</Text>,
        },
      ]}
    />
  );
}
