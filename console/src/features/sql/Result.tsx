// The outcome of a query, and its export.
import { Box, Button, Group, Menu, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Download, SquareTerminal } from "lucide-react";
import type { CSSProperties } from "react";
import { download } from "@/api/download";
import type { TextColumn, TextRow } from "@/api/gen/tagma/common/v1/text_rows_pb";
import { ExportService, FileFormat } from "@/api/gen/tagma/export/v1/export_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { notify, notifyError } from "@/ui/notify";
import { NameAfterOneId } from "@/ui/PersonLink";
import { Warnings } from "@/ui/Warnings";
import classes from "./Sql.module.css";
import { useT } from "./texts";
import type { QueryResult, RunState } from "./useQueryRun";

function Rows({ result }: { result: QueryResult }) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  // Values are shown as the server wrote them, so that they can be pasted into a query.
  function column({ name, type }: TextColumn, index: number): Column<TextRow> {
    const isPerson = name === "oneid" && can("lookup");
    function cell(row: TextRow) {
      const text = row.cells[index]?.text;
      if (text === undefined)
        return (
          <Text span c="dimmed">
            NULL
          </Text>
        );
      return isPerson ? (
        <>
          <Link to={paths.person(text)}>{text}</Link>
          <NameAfterOneId oneid={text} />
        </>
      ) : (
        <span title={text}>{text}</span>
      );
    }
    const isNumber = ["int", "float", "decimal"].includes(type) && !isPerson;
    return { key: String(index), header: name, align: isNumber ? "right" : "left", cell };
  }
  return (
    <>
      {result.warnings.length > 0 && (
        <Box p="xs">
          <Warnings of={result} />
        </Box>
      )}
      <Box
        flex={1}
        mih={0}
        display="flex"
        style={{ flexDirection: "column", "--columns": result.columns.length } as CSSProperties}
      >
        <DataTable
          grid
          label={t("result")}
          rows={result.rows}
          rowKey={(_, index) => index}
          columns={result.columns.map(column)}
          rowHeight={32}
          maxHeight="100%"
          empty={<Empty title={t("noRows")} />}
        />
      </Box>
      <Group
        role="status"
        gap="sm"
        px="md"
        py={6}
        fz="xs"
        c="dimmed"
        style={{ borderTop: "1px solid var(--border)" }}
      >
        {t("rows", { count: result.rows.length, time: f.duration(result.elapsedMs) })}
        {result.cut && (
          <Text span size="xs" c="var(--warning)">
            {t("cut", { count: result.rows.length })}
          </Text>
        )}
      </Group>
    </>
  );
}

export function Result({ state, onExample }: { state: RunState; onExample(): void }) {
  const t = useT();
  return (
    <div className={classes.result} aria-busy={state.status === "running"}>
      {state.status === "idle" && (
        <Empty
          icon={SquareTerminal}
          title={t("idle.title")}
          description={t("idle.description")}
          action={
            <Button variant="default" onClick={onExample}>
              {t("idle.example")}
            </Button>
          }
        />
      )}
      {(state.status === "running" || state.status === "cancelled") && (
        <Text role="status" c="dimmed" m="auto">
          {t(state.status)}
        </Text>
      )}
      {state.status === "failed" && (
        <Box p="md" style={{ overflow: "auto" }}>
          <ErrorNotice error={state.error} />
        </Box>
      )}
      {state.status === "done" && <Rows result={state.result} />}
    </div>
  );
}

/** Runs the query again at the same snapshot, without the screen's row limit. */
export function ExportMenu({ result: { sql, at } }: { result: QueryResult }) {
  const [t, common] = [useT(), useCommon()];
  const exporting = useMutation({
    mutationFn: (format: FileFormat) =>
      download(ExportService.method.exportQuery, { query: { sql, at }, file: { format } }),
    onSuccess: () => notify(t("export.started")),
    onError: notifyError,
  });
  return (
    <Menu>
      <Menu.Target>
        <Button
          variant="default"
          leftSection={<Download size={16} />}
          loading={exporting.isPending}
        >
          {common("export")}
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Item onClick={() => exporting.mutate(FileFormat.XLSX)}>{t("export.xlsx")}</Menu.Item>
        <Menu.Item onClick={() => exporting.mutate(FileFormat.CSV)}>{t("export.csv")}</Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}
