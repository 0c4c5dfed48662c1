// The total and the chart of a saved event analysis, which it loads itself.
import { Box, Button, Group, Text } from "@mantine/core";
import { useElementSize } from "@mantine/hooks";
import { useState } from "react";
import { Definition } from "@/features/business-events/Definition";
import { metricValue, useMetricWords } from "@/features/business-events/metrics";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { Warnings } from "@/ui/Warnings";
import { EventPlot } from "./EventPlot";
import { Total } from "./Figures";
import { analyzedOf, type EventKeys } from "./query";
import { useT } from "./texts";
import { byMetric, type Events, useEvents, useNames } from "./useEvents";

/** The line of the total, which also has the chart's toolbar. */
const TOTAL_HEIGHT = 32;
const TOOLBAR_HEIGHT = 28;
const PLOT_HEIGHT_MIN = 100;

interface Props {
  keys: EventKeys;
  /** Absent: all people. */
  audience?: string;
  /** Of the total and the chart together. If it is small, only the total is shown. */
  height?: number;
}

export function EventChart({ keys, audience, height = 280 }: Props) {
  const query = useEvents(analyzedOf(keys, audience));
  return (
    <Loaded query={query} height={height}>
      {(events) => <ChosenMetric events={events} height={height} />}
    </Loaded>
  );
}

/** A tile has room for one chart, so the other metrics show their totals and can be chosen. */
function ChosenMetric({ events, height }: { events: Events; height: number }) {
  const f = useFormat();
  const words = useMetricWords();
  const [chosen, setChosen] = useState(0);
  const choices = useElementSize();
  const drawn = byMetric(events)[chosen] ?? events;
  const [metric] = drawn.metrics;
  return (
    <>
      <Group ref={choices.ref} gap={4}>
        {events.metrics.length === 1 && metric ? (
          <Text size="xs" c="dimmed">
            {words.name(metric.name)}
          </Text>
        ) : (
          events.metrics.map((own, index) => (
            <Button
              key={own.name}
              size="compact-xs"
              variant={own === metric ? "light" : "default"}
              aria-pressed={own === metric}
              onClick={() => setChosen(index)}
              rightSection={
                own !== metric && (
                  <span data-metric={own.name}>
                    {metricValue(f, own.format, own.all?.current?.total?.value)}
                  </span>
                )
              }
            >
              {words.name(own.name)}
            </Button>
          ))
        )}
        {metric && <Definition of={metric} />}
      </Group>
      <TotalAndPlot events={drawn} height={height - choices.height} />
    </>
  );
}

export const hasRows = ({ all }: Events) =>
  Boolean(all.current?.total?.rows || all.previous?.total?.rows);

export function TotalAndPlot({ events, height }: { events: Events; height: number }) {
  const [t, names] = [useT(), useNames(events)];
  // In a narrow tile, the total takes several lines.
  const total = useElementSize();
  const plotHeight = Math.max(PLOT_HEIGHT_MIN, height - Math.max(TOTAL_HEIGHT, total.height));
  const hasPlot = hasRows(events) && height - TOTAL_HEIGHT >= PLOT_HEIGHT_MIN;
  return (
    <div>
      <Box mb={events.warnings.length > 0 ? "xs" : 0}>
        <Warnings of={events} />
      </Box>
      <Box ref={total.ref} pos="relative" mr={hasPlot ? 36 : 0} mb={hasPlot ? -TOOLBAR_HEIGHT : 0}>
        <Total events={events} names={names} />
      </Box>
      {hasPlot && <EventPlot events={events} names={names} height={plotHeight} />}
      {!hasRows(events) && <Text c="dimmed">{t("empty")}</Text>}
    </div>
  );
}
