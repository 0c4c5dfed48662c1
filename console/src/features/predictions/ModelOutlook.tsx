// Takes the place of the preview: what the tag will hold, and whether the history is long enough.
import { Alert, List, Stack, Text, Title } from "@mantine/core";
import { rowsWords } from "@/conditions/sentences";
import { useDescriptions, useVocabulary } from "@/conditions/vocabulary";
import type { TagForm } from "../tag-builder/form";
import { horizonOf } from "./fields";
import { historyOf, historyProblem, longestHorizon, neededDays } from "./history";
import type { ModelMethod } from "./keys";
import { meaning } from "./meaning";
import { useT } from "./texts";

interface Props {
  method: ModelMethod;
  /** It has no gaps. */
  form: TagForm;
}

function HistoryNote({ method, form: { events, model } }: Props) {
  const t = useT();
  const { f, events: known } = useVocabulary();
  // A business event has at most the history of its table. Of several tables, only a run decides.
  const sources = known.get(events.rows.table)?.sources ?? [events.rows];
  const table = sources[0]?.table ?? "";
  const described = useDescriptions([table], sources.length === 1).data?.get(table);
  const history = described && historyOf(described, events.rows.events, f.date);
  if (!history) return null;
  const horizon = method === "predict" ? horizonOf(method, model) : undefined;
  const problem = historyProblem(history, horizon);
  const [found, needed] = [history.first, horizon && neededDays(horizon)];
  const longest = longestHorizon(found);
  if (!problem)
    return (
      <Text c="dimmed">{t(needed ? "history.enough" : "history.found", { found, needed })}</Text>
    );
  return (
    <Alert role="status" color="yellow">
      {problem === "stale"
        ? t("history.stale", { days: history.last })
        : t(longest >= 1 ? "history.short" : "history.tiny", { found, needed, longest })}
    </Alert>
  );
}

export default function ModelOutlook({ method, form }: Props) {
  const [t, v, { model }] = [useT(), useVocabulary(), form];
  const keys = { ...model, horizon: horizonOf(method, model) };
  return (
    <Stack>
      <Text fw={600}>{meaning(t, method, keys, rowsWords(v, form.events.rows))}</Text>
      {method !== "uplift" && <HistoryNote method={method} form={form} />}
      <div>
        <Title order={3} mb={4}>
          {t("steps")}
        </Title>
        <List type="ordered" spacing={4} fz="inherit" c="dimmed">
          {([1, 2, 3] as const).map((step) => (
            <List.Item key={step}>{t(`steps.${method}.${step}`)}</List.Item>
          ))}
        </List>
      </div>
    </Stack>
  );
}
