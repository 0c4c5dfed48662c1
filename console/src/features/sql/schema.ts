// The tables and columns that a query can read, for the side panel and for completion.
import { useMemo } from "react";
import { isBusinessEvent, useRowSources } from "@/api/businessEvents";
import { useTags } from "@/api/catalog";
import { useFormat } from "@/i18n/format";
import { useT } from "./texts";

export interface Relation {
  name: string;
  label: string;
  columns: { name: string; label: string; type: string }[];
}

const ONEID = { name: "oneid", label: "OneID", type: "int" };
const OF_OCCURRENCES = /^(oneid|ts|source|occurrence|amount|refund|net_amount)$/;

export function useRelations(): Relation[] {
  const [t, f, tables, tags] = [
    useT(),
    useFormat(),
    useRowSources().data?.tables,
    useTags().data?.tags,
  ];
  return useMemo(() => {
    const ofTags = (tags ?? []).map((tag) => ({
      name: tag.name,
      label: f.name(tag),
      type: tag.kind,
    }));
    const declared = (tables ?? []).map((table) => ({
      name: table.name,
      label: f.name(table),
      columns: [
        ...(table.kind === "reference" ? [] : [ONEID]),
        ...table.columns.map((column) => ({
          name: column.name,
          label: f.name(column),
          type: column.type,
        })),
      ],
    }));
    const occurrences = declared
      .filter((_, index) => isBusinessEvent(tables?.[index]))
      .map(({ name, label, columns }) => ({
        name: `${name}_occurrences`,
        label: t("occurrences", { event: label }),
        columns: columns.filter((column) => OF_OCCURRENCES.test(column.name)),
      }));
    return [
      { name: "people", label: t("people"), columns: [ONEID, ...ofTags] },
      ...occurrences,
      ...declared,
    ];
  }, [t, f, tables, tags]);
}

export function quoted(name: string): string {
  return /^[a-z_][a-z0-9_]*$/.test(name) ? name : `"${name}"`;
}
