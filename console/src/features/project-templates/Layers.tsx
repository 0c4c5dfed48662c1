// The installed layers of a template, each with its size and its campaign to start.
import { Text } from "@mantine/core";
import { useRead, useRpc } from "@/api";
import { useSegments, useTags } from "@/api/catalog";
import type { MappedDocument } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { expressionOf, inSegment } from "@/api/people";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { StartButton } from "@/features/campaigns/StartButton";
import type { CampaignSpec } from "@/features/campaigns/spec";
import { StateBadge } from "@/features/campaigns/Words";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import classes from "./Templates.module.css";
import { useT } from "./texts";

/** Begins the name of each layer's audience, in every template. */
const LAYER_PREFIX = "layer_";

export function Layers({ documents }: { documents: readonly MappedDocument[] }) {
  const t = useT();
  const f = useFormat();
  const namesOf = (kind: string) =>
    documents.filter((one) => one.kind === kind).map(({ name }) => name);
  const tag = useTags().data?.tags.find(({ concept }) => concept === "layer");
  const segments = useSegments().data?.segments ?? [];
  const layers = namesOf("segment")
    .filter((name) => name.startsWith(LAYER_PREFIX))
    .flatMap((name) => segments.find((segment) => segment.name === name) ?? []);
  const inputs = layers.map(({ name }) => ({
    expression: expressionOf({ tree: inSegment(name) }),
  }));
  const sizes = useRead(
    SegmentService.method.countMany,
    layers.length > 0 ? { segments: inputs } : undefined,
  );
  const mayDeliver = useSession().can("deliver");
  const listed = useRpc(CampaignService.method.listCampaigns, mayDeliver ? {} : undefined);
  const campaignOf = (layer: string) =>
    listed.data?.campaigns.find(({ name, json }) => {
      const { audience }: CampaignSpec = JSON.parse(json);
      return namesOf("campaign").includes(name) && audience?.includes(`'${layer}'`);
    });
  if (layers.length === 0) return null;
  return (
    <Section title={t("layers")} actions={<Link to={paths.overview()}>{t("toOverview")}</Link>}>
      <Text size="xs" c="dimmed" mb="sm">
        {inOneLanguage(tag?.description ?? "") || t("layers.note")}
      </Text>
      <ErrorNotice error={sizes.error ?? listed.error} />
      <ul className={classes.layers} aria-label={t("layers")} aria-busy={sizes.isFetching}>
        {layers.map((layer, index) => {
          const size = sizes.data?.results[index];
          const campaign = campaignOf(layer.name);
          return (
            <li key={layer.name} style={{ borderTopColor: `var(--series-${index + 1})` }}>
              <Text fw={600}>
                <Link plain to={paths.audience(layer.name)}>
                  {f.name(layer)}
                </Link>
              </Text>
              <Text fz={24} fw={600} lh="32px">
                <PeopleCount
                  count={size?.problem ? undefined : size?.count}
                  people={{ tree: inSegment(layer.name) }}
                  title={f.name(layer)}
                />
              </Text>
              {campaign && (
                <div className={classes.campaign}>
                  <Link to={paths.campaign(campaign.name)}>
                    {inOneLanguage(campaign.title) || campaign.name}
                  </Link>
                  {campaign.state === "draft" ? (
                    <StartButton campaign={campaign} size="xs" flex="none" />
                  ) : (
                    <StateBadge campaign={campaign} />
                  )}
                </div>
              )}
            </li>
          );
        })}
      </ul>
    </Section>
  );
}
