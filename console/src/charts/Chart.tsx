// A chart with a table view of the same numbers. ECharts loads only when a chart is drawn.
import { ActionIcon, Box, Tooltip } from "@mantine/core";
import { ChartColumn, Table2 } from "lucide-react";
import { lazy, type ReactNode, Suspense, useState } from "react";
import { DataTable } from "@/ui/DataTable";
import { Loading } from "@/ui/Loaded";
import { useT } from "@/ui/texts";
import classes from "./charts.module.css";
import type { PlotProps } from "./Plot";

export type { ChartColors, ChartItem, ChartTooltip } from "./Plot";

const Plot = lazy(() => import("./Plot"));

interface Props extends PlotProps {
  /** The first column names a row; the others are numbers. */
  table: { columns: readonly string[]; rows: readonly (readonly ReactNode[])[] };
}

export function Chart({ table, ...plot }: Props) {
  const t = useT();
  const [asTable, setAsTable] = useState(false);
  const label = t(asTable ? "showChart" : "showTable");
  return (
    <div>
      <div className={classes.toolbar}>
        <Tooltip label={label}>
          <ActionIcon aria-label={`${label}: ${plot.label}`} onClick={() => setAsTable(!asTable)}>
            {asTable ? <ChartColumn size={16} /> : <Table2 size={16} />}
          </ActionIcon>
        </Tooltip>
      </div>
      <Box mih={plot.height}>
        {asTable ? (
          <DataTable<readonly ReactNode[]>
            label={plot.label}
            rows={table.rows}
            rowKey={(_, index) => index}
            grid
            maxHeight={Math.max(plot.height, 320)}
            columns={table.columns.map((header, index) => ({
              key: String(index),
              header,
              align: index === 0 ? "left" : "right",
              cell: (row) => row[index],
            }))}
          />
        ) : (
          <Suspense fallback={<Loading height={plot.height} />}>
            <Plot {...plot} />
          </Suspense>
        )}
      </Box>
    </div>
  );
}
