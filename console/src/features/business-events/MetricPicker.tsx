// Chooses metrics.
import { MultiSelect } from "@mantine/core";
import { useBusinessEvents } from "@/api/businessEvents";
import { useFormat } from "@/i18n/format";
import { metricGroups } from "./metrics";
import { useT } from "./texts";

/** The limit of one `AnalyzeEvents` call. */
export const METRICS_MAX = 10;

/** With `only`, the metrics of that event and those over several. */
export function useMetricOptions(only?: string) {
  const t = useT();
  const f = useFormat();
  const { events = [], metrics = [] } = useBusinessEvents().data ?? {};
  return metricGroups(events, metrics).map((group) => ({
    group: group.event ? f.name(group.event) : t("metrics.several"),
    items: group.metrics
      .filter((metric) => !only || metric.events.includes(only))
      .map((metric) => ({ value: metric.name, label: f.name(metric) })),
  }));
}

interface Props {
  value: string[];
  onChange(names: string[]): void;
  /** Offers only the metrics that read this event. */
  event?: string;
}

export function MetricPicker({ event, ...select }: Props) {
  const t = useT();
  return (
    <MultiSelect
      searchable
      aria-label={t("metrics")}
      maxValues={METRICS_MAX}
      data={useMetricOptions(event)}
      {...select}
    />
  );
}
