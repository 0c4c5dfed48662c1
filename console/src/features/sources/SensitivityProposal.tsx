// The columns that the server proposes as sensitive, with the two answers.
import { Button, Group, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { write } from "@/api";
import { CatalogService, type Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Section } from "@/ui/Section";
import { tableEdit } from "./tableDocument";
import { useT } from "./texts";

const LEVELS = ["sensitive", "internal"] as const;

/** `proposed` has names of the form `table.column`. */
export function SensitivityProposal({ table, proposed }: { table: Table; proposed: string[] }) {
  const t = useT();
  const f = useFormat();
  const declare = useMutation({
    async mutationFn(levels: Record<string, string>) {
      const request = await tableEdit(table.name, (old) => ({
        ...old,
        sensitivity: { ...old.sensitivity, ...levels },
      }));
      await write(CatalogService.method.apply, request);
    },
  });
  const columns = table.columns.filter(({ name }) => proposed.includes(`${table.name}.${name}`));
  if (columns.length === 0) return null;
  return (
    <Section title={t("proposed.title")} description={t("proposed.help")}>
      <Stack gap="xs">
        {columns.map((column) => (
          <Group key={column.name} role="group" aria-label={f.name(column)} gap="xs">
            <Text miw={160}>{f.name(column)}</Text>
            {LEVELS.map((level) => (
              <Button
                key={level}
                size="compact-sm"
                variant={level === "sensitive" ? "light" : "default"}
                disabled={declare.isPending}
                onClick={() => declare.mutate({ [column.name]: level })}
              >
                {t(`proposed.${level}`)}
              </Button>
            ))}
          </Group>
        ))}
        <ErrorNotice error={declare.error} />
      </Stack>
    </Section>
  );
}
