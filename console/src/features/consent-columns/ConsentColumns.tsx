// The columns that are enforced as marketing consent, or hold marketing.
import { Badge, Group, Select, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useTables } from "@/api/catalog";
import { useSession } from "@/api/session";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Section } from "@/ui/Section";
import BindButton from "./BindButton";
import { BindDialog } from "./BindDialog";
import { type ColumnName, mediumKey, STATES, useColumnTitle, useConsentColumns } from "./columns";
import { useT } from "./texts";

const COLORS = { bound: "green", unbound: "yellow", ignored: "gray" };

const keyOf = ({ table, column }: ColumnName) => `${table}.${column}`;

export function ConsentColumns() {
  const [t, title, { can }] = [useT(), useColumnTitle(), useSession()];
  const query = useConsentColumns({});
  const [added, setAdded] = useState<ColumnName>();
  const others = (useTables().data?.tables ?? [])
    .filter(({ identifiers }) => identifiers.length > 0)
    .flatMap(({ name: table, columns }) => columns.map(({ name }) => ({ table, column: name })));
  return (
    <Section title={t("title")} description={t("note")}>
      <Stack gap="xs">
        <ErrorNotice error={query.error} />
        {query.data?.columns.map((one) => {
          const state = STATES.find((name) => name === one.state) ?? "unbound";
          return (
            <Group key={keyOf(one)} gap="xs">
              <Text flex="1 1 200px">{title(one)}</Text>
              {state === "bound" && (
                <Text c="dimmed">
                  {t(mediumKey(one.medium))} {one.topic}
                </Text>
              )}
              <Badge color={COLORS[state]}>{t(`state.${state}`)}</Badge>
              <BindButton {...one} />
            </Group>
          );
        })}
        {can("define_tags") && (
          <Select
            searchable
            maw={360}
            label={t("add")}
            value={null}
            data={others.map((one) => ({ value: keyOf(one), label: title(one) }))}
            onChange={(key) => setAdded(others.find((one) => keyOf(one) === key))}
          />
        )}
        {added && <BindDialog {...added} onClose={() => setAdded(undefined)} />}
      </Stack>
    </Section>
  );
}
