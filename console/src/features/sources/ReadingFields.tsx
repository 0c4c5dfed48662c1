// What was detected about a file, as fields that override it.
import { Checkbox, Group, NumberInput, Select } from "@mantine/core";
import type { PreviewUploadResponse } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useT } from "./texts";

/** The user's overrides, in the form of the request's `FileOptions`. */
export interface Reading {
  sheet?: string;
  encoding?: string;
  delimiter?: string;
  skipRows?: number;
  dateOrder?: string;
  noHeader?: boolean;
}

export const fileOptions = ({ skipRows, ...rest }: Reading) => ({
  ...rest,
  skipRows: BigInt(Math.max(0, Math.trunc(Number(skipRows) || 0))),
});

const ENCODINGS = ["utf-8", "gb18030", "big5", "utf-16le", "shift_jis", "windows-1252"];

interface Props {
  value: Reading;
  onChange(value: Reading): void;
  /** Absent if the file cannot be read with these options. */
  detected?: PreviewUploadResponse;
  /** The name of the file, which decides the fields until it has been read. */
  file: string;
  withDates?: boolean;
}

export function ReadingFields({ value, onChange, detected, file, withDates }: Props) {
  const t = useT();
  const format = detected?.format ?? (/\.xls[xm]?$/i.test(file) ? "xlsx" : "csv");
  const set = (changes: Reading) => onChange({ ...value, ...changes });
  const delimiters = new Map([
    [",", t("read.comma")],
    [";", t("read.semicolon")],
    ["tab", t("read.tab")],
    ["whitespace", t("read.whitespace")],
  ]);
  function field(
    key: "sheet" | "encoding" | "delimiter",
    known: string[],
    label = (option: string) => option,
  ) {
    const current = value[key] || detected?.[key] || null;
    const options = [...new Set(current ? [...known, current] : known)];
    return (
      <Select
        w={160}
        label={t(`read.${key}`)}
        placeholder={t("read.auto")}
        data={options.map((option) => ({ value: option, label: label(option) }))}
        value={current}
        allowDeselect={false}
        onChange={(chosen) => set({ [key]: chosen ?? undefined })}
      />
    );
  }
  if (format === "parquet") return null;
  const hasHeader = format === "csv" || format === "xlsx";
  return (
    <Group gap="sm" align="flex-end">
      {format === "xlsx"
        ? field("sheet", detected?.sheets ?? [])
        : field("encoding", ENCODINGS, (name) => name.toUpperCase())}
      {format === "csv" &&
        field("delimiter", [...delimiters.keys(), "|"], (text) => delimiters.get(text) ?? text)}
      {hasHeader && (
        <NumberInput
          w={160}
          label={t("read.skip")}
          placeholder={t("read.auto")}
          min={0}
          max={10_000}
          allowDecimal={false}
          allowNegative={false}
          hideControls
          value={value.skipRows || ""}
          onChange={(lines) => set({ skipRows: Number(lines) || undefined })}
        />
      )}
      {withDates && (
        <Select
          w={160}
          label={t("read.dates")}
          data={[
            { value: "auto", label: t("read.auto") },
            { value: "dmy", label: t("read.dmy") },
            { value: "mdy", label: t("read.mdy") },
          ]}
          value={value.dateOrder ?? "auto"}
          allowDeselect={false}
          onChange={(order) => set({ dateOrder: order && order !== "auto" ? order : undefined })}
        />
      )}
      {hasHeader && (
        <Checkbox
          mb={6}
          label={t("read.header")}
          checked={!value.noHeader}
          onChange={(event) => set({ noHeader: !event.currentTarget.checked })}
        />
      )}
    </Group>
  );
}
