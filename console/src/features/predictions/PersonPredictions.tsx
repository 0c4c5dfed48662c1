// One person's predicted values, each with its three main reasons.
import { Button, Group, Stack, Text, VisuallyHidden } from "@mantine/core";
import { ArrowDown, ArrowUp } from "lucide-react";
import { useState } from "react";
import { useRead, useRpc } from "@/api";
import { type PersonTag, ProfileService } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { ModelService, type ScoreReason } from "@/api/gen/tagma/tag/v1/model_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { reasonText } from "./featureWords";
import { useNamedFeatures } from "./names";
import { points } from "./quality";
import { useT } from "./texts";

/** Each prediction that is shown reads the person's rows. */
const PREDICTIONS_SHOWN = 5;

function Reasons({ reasons }: { reasons: ScoreReason[] }) {
  const [t, f] = [useT(), useFormat()];
  const named = useNamedFeatures(reasons.flatMap(({ feature }) => feature ?? []));
  return (
    <Stack component="ul" gap={2} m={0} p={0}>
      {reasons.map(({ feature, number, contribution, text }, index) => {
        const [Icon, effect] = contribution > 0 ? [ArrowUp, t("raises")] : [ArrowDown, t("lowers")];
        return (
          <Group key={index} component="li" gap={6} wrap="nowrap" align="baseline">
            {contribution !== 0 && (
              <span title={effect} style={{ flex: "none", position: "relative", top: 2 }}>
                <Icon size={14} color={contribution > 0 ? "var(--above)" : "var(--below)"} />
                <VisuallyHidden>{effect}</VisuallyHidden>
              </span>
            )}
            <span style={{ overflowWrap: "anywhere" }}>
              {(feature && reasonText(t, f, named(feature), number)) ?? text}
            </span>
          </Group>
        );
      })}
    </Stack>
  );
}

interface PredictionProps {
  person: string;
  tag: PersonTag;
  method: string | undefined;
}

function Prediction({ person, tag, method }: PredictionProps) {
  const [t, f, { name, version }] = [useT(), useFormat(), tag];
  const query = useRpc(ModelService.method.explainScore, { tag: name, person, version });
  const value = Number(tag.value);
  const effect = t("points", { points: points(value, 1) });
  return (
    <div data-prediction={name}>
      <Group justify="space-between" align="baseline" wrap="nowrap" mb={4}>
        <Link to={paths.tag(name)} plain style={{ fontWeight: 600 }}>
          {f.name(tag)}
        </Link>
        <Text fz={16} fw={600} flex="none">
          {method === "predict" ? f.percent(value) : method === "uplift" ? effect : f.number(value)}
        </Text>
      </Group>
      <Loaded query={query} height={66} empty={<Text c="dimmed">{t("noModel")}</Text>}>
        {({ reasons, score, cutoff }) => (
          <>
            <Reasons reasons={reasons} />
            {reasons.length > 0 && cutoff !== f.date(Date.now() * 1000) && (
              <Text size="xs" c="dimmed">
                {t("person.asOf", { day: cutoff })}
              </Text>
            )}
            {(score === "" || Number(score) !== value) && (
              <Text size="xs" c="dimmed">
                {t("person.changed")}
              </Text>
            )}
          </>
        )}
      </Loaded>
    </div>
  );
}

/** `tags` are all predicted tags. Those without a value for the person are not shown. */
export default function PersonPredictions({ oneid, tags }: { oneid: bigint; tags: Tag[] }) {
  const [t, [showsAll, setShowsAll], person] = [useT(), useState(false), `oneid:${oneid}`];
  const request = { person, template: "", withoutTemplate: true, rows: 0 };
  const profile = useRead(ProfileService.method.profile, request);
  const methods = new Map(tags.map(({ name, method }) => [name, method]));
  const scored = (profile.data?.tags ?? []).filter(
    ({ name, value }) => methods.has(name) && value !== undefined,
  );
  if (scored.length === 0) return null;
  const shown = showsAll ? scored : scored.slice(0, PREDICTIONS_SHOWN);
  return (
    <Section title={t("person")} description={t("person.about")}>
      <Stack>
        {shown.map((tag) => (
          <Prediction key={tag.name} person={person} tag={tag} method={methods.get(tag.name)} />
        ))}
        {shown.length < scored.length && (
          <Button variant="subtle" size="compact-sm" onClick={() => setShowsAll(true)}>
            {t("more", { count: scored.length - shown.length })}
          </Button>
        )}
      </Stack>
    </Section>
  );
}
