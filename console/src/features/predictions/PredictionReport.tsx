// How well a `predict` model did in validation, and how its published values turned out.
import { SimpleGrid, Stack, Text } from "@mantine/core";
import { useRpc } from "@/api";
import {
  type Estimate,
  type Evaluation,
  ModelService,
  type PredictionReport as Report,
  type ReviewPredictionsResponse,
} from "@/api/gen/tagma/tag/v1/model_service_pb";
import { type Formats, useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { DecileChart } from "./DecileChart";
import { Figures } from "./Figures";
import { againstBaseline, captured, strength } from "./quality";
import { type T, useT } from "./texts";

/** The deciles that a marketer is assumed to contact. */
const TOP_DECILES = 2;

function aucFigure(t: T, label: string, auc: Estimate | undefined) {
  const ends = { low: auc?.low.toFixed(3), high: auc?.high.toFixed(3) };
  return auc && { label, value: auc.value.toFixed(3), note: t("interval", ends) };
}

function errorFigure(t: T, { calibrationError }: Evaluation) {
  const value = t("points", { points: (100 * calibrationError).toFixed(1) });
  return { label: t("calibration.error"), value, note: t("calibration.error.about") };
}

function topSentence(t: T, f: Formats, { deciles: [top], rate }: Evaluation): string {
  const values = { top: f.percent(top?.observed), all: f.percent(rate) };
  return t("quality.top", { ...values, lift: top?.lift.toFixed(1) });
}

function Calibration({ of: { deciles } }: { of: Evaluation }) {
  const [t, f] = [useT(), useFormat()];
  return (
    <DecileChart
      title={t("calibration")}
      about={t("calibration.about")}
      main={{ name: t("predicted"), values: deciles.map(({ predicted }) => predicted) }}
      other={{ name: t("observed"), values: deciles.map(({ observed }) => observed) }}
      format={f.percent}
      tick={(value) => `${f.number(100 * value)}%`}
    />
  );
}

export function PredictionReport({ report, horizon }: { report: Report; horizon: number }) {
  const [t, f, { model, baseline }] = [useT(), useFormat(), report];
  if (!model?.auc || !baseline?.auc) return null;
  const lifts = ({ deciles }: Evaluation) => deciles.map(({ lift }) => lift);
  return (
    <Stack>
      <Stack gap={4}>
        <Text fw={600}>
          {t("quality.verdict", {
            strength: t(`quality.${strength(model.auc.value)}`),
            comparison: t(`quality.${againstBaseline(model.auc, baseline.auc.value)}`),
          })}
        </Text>
        <Text>{topSentence(t, f, model)}</Text>
        <Text>
          {t("quality.captured", {
            percent: 10 * TOP_DECILES,
            model: f.percent(captured(model, TOP_DECILES)),
            baseline: f.percent(captured(baseline, TOP_DECILES)),
          })}
        </Text>
      </Stack>
      <Figures
        items={[
          aucFigure(t, t("auc"), model.auc),
          aucFigure(t, t("auc.baseline"), baseline.auc),
          errorFigure(t, model),
        ]}
      />
      <SimpleGrid cols={{ base: 1, md: 2 }}>
        <DecileChart
          title={t("lift")}
          about={t("lift.about")}
          main={{ name: t("model"), values: lifts(model) }}
          other={{ name: t("baseline"), values: lifts(baseline) }}
          format={(lift) => `${lift.toFixed(2)}×`}
          tick={(lift) => `${f.number(lift)}×`}
        />
        <Calibration of={model} />
      </SimpleGrid>
      <Text size="xs" c="dimmed">
        {t("quality.method", {
          examples: f.number(report.examples),
          people: f.number(model.people),
          horizon: t("days", { count: horizon }),
          cutoff: report.validationCutoff,
        })}
      </Text>
    </Stack>
  );
}

function Outcome({ review }: { review: ReviewPredictionsResponse }) {
  const [t, f, { version, cutoff, lastDay, observed, reportedAuc }] = [useT(), useFormat(), review];
  const period = { version, cutoff, lastDay };
  if (!observed)
    return <Text c="dimmed">{t(review.complete ? "review.few" : "review.waiting", period)}</Text>;
  const reported = { label: t("auc.reported"), value: reportedAuc.toFixed(3) };
  return (
    <Stack>
      <Warnings of={review} />
      <Stack gap={4}>
        <Text>{t("review.period", { ...period, people: f.number(observed.people) })}</Text>
        <Text>{topSentence(t, f, observed)}</Text>
      </Stack>
      <Figures
        items={[
          aucFigure(t, t("auc.observed"), observed.auc),
          reportedAuc > 0 ? reported : undefined,
          errorFigure(t, observed),
        ]}
      />
      <Calibration of={observed} />
    </Stack>
  );
}

/** `version` 0 is the latest one whose horizon has passed. */
export function Review({ tag, version }: { tag: string; version: bigint }) {
  const [t, query] = [useT(), useRpc(ModelService.method.reviewPredictions, { tag, version })];
  return (
    <Section title={t("review")}>
      <Loaded query={query} height={48} empty={<Text c="dimmed">{t("noModel")}</Text>}>
        {(review) => <Outcome review={review} />}
      </Loaded>
    </Section>
  );
}
