// The programs that stream rows, with their totals and positions.
import { Radio } from "lucide-react";
import { useRpc } from "@/api";
import { IngestService, type Producer } from "@/api/gen/tagma/ingest/v1/ingest_service_pb";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { RejectedLink } from "./RejectedLink";
import classes from "./sources.module.css";
import { useT } from "./texts";

export function StreamsTab() {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const query = useRpc(IngestService.method.listProducers, {}, { refetchInterval: 5000 });
  const figure = (header: string, of: (stream: Producer) => bigint): Column<Producer> => {
    return {
      key: header,
      header,
      align: "right",
      sortBy: of,
      cell: (stream) => f.number(of(stream)),
    };
  };
  const hasSuppressed = query.data?.producers.some((stream) => stream.suppressed > 0n);
  const columns: Column<Producer>[] = [
    { key: "name", header: common("name"), sortBy: ({ name }) => name, cell: ({ name }) => name },
    figure(t("rowsWritten"), (stream) => stream.rows),
    {
      ...figure(t("rejected"), (stream) => stream.rejected),
      cell: ({ name, rejected }) => <RejectedLink count={rejected} of={{ source: name }} />,
    },
    ...(hasSuppressed ? [figure(t("suppressed"), (stream) => stream.suppressed)] : []),
    figure(t("streams.unparsed"), (stream) => stream.unparsedValues),
    figure(t("created"), (stream) => stream.created),
    figure(t("streams.requests"), (stream) => stream.lastSequence),
    {
      key: "position",
      header: t("streams.position"),
      cell: ({ position }) => (
        <span className={classes.cell} title={position}>
          {position || "—"}
        </span>
      ),
    },
  ];
  return (
    <Section flush>
      <Loaded query={query}>
        {({ producers }) => (
          <DataTable
            label={t("tab.streams")}
            rows={producers}
            rowKey={(stream) => stream.producer}
            columns={columns}
            empty={
              <Empty icon={Radio} title={t("streams.empty")} description={t("streams.emptyHelp")} />
            }
          />
        )}
      </Loaded>
    </Section>
  );
}
