// Tables and their columns. Choosing a column inserts its name into the query.
import { Text, UnstyledButton } from "@mantine/core";
import { ChevronRight } from "lucide-react";
import { useState } from "react";
import { matches } from "@/ui/pinyin";
import { SearchInput } from "@/ui/SearchInput";
import classes from "./Sql.module.css";
import type { Relation } from "./schema";
import { useT } from "./texts";

const COLUMNS_MAX = 200;

function Names({ name, note }: { name: string; note: string }) {
  return (
    <>
      <Text span truncate flex="0 1 auto">
        {name}
      </Text>
      <Text span truncate size="xs" c="dimmed" flex={1} ta="right">
        {note}
      </Text>
    </>
  );
}

export function SchemaTree({
  relations,
  onInsert,
}: {
  relations: Relation[];
  onInsert(name: string): void;
}) {
  const t = useT();
  const [query, setQuery] = useState("");
  const [expanded, setExpanded] = useState<Record<string, boolean>>({});
  const found = relations.flatMap((relation) => {
    if (matches(query, relation.name, relation.label)) return [relation];
    const columns = relation.columns.filter(({ name, label }) => matches(query, name, label));
    return columns.length > 0 ? [{ ...relation, columns }] : [];
  });
  function search(text: string) {
    setQuery(text);
    setExpanded({});
  }
  return (
    <>
      <SearchInput label={t("findColumn")} value={query} onChange={search} />
      <div className={classes.scroll}>
        {found.length === 0 && (
          <Text c="dimmed" p="xs">
            {t("nothingMatches", { query })}
          </Text>
        )}
        {found.map(({ name, label, columns }) => {
          const isOpen = Object.hasOwn(expanded, name) ? expanded[name] : query !== "";
          return (
            <div key={name}>
              <UnstyledButton
                className={classes.row}
                aria-expanded={isOpen}
                onClick={() => setExpanded({ ...expanded, [name]: !isOpen })}
              >
                <ChevronRight size={14} color="var(--text-dimmed)" />
                <Names name={name} note={label === name ? "" : label} />
              </UnstyledButton>
              {isOpen &&
                columns.slice(0, COLUMNS_MAX).map((column) => (
                  <UnstyledButton
                    key={column.name}
                    className={classes.row}
                    data-nested
                    title={`${column.label} · ${column.type}`}
                    onClick={() => onInsert(column.name)}
                  >
                    <Names
                      name={column.name}
                      note={column.label === column.name ? column.type : column.label}
                    />
                  </UnstyledButton>
                ))}
              {isOpen && columns.length > COLUMNS_MAX && (
                <Text size="xs" c="dimmed" pl={26}>
                  {t("moreColumns", { count: columns.length - COLUMNS_MAX })}
                </Text>
              )}
            </div>
          );
        })}
      </div>
    </>
  );
}
