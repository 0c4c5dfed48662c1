// Campaigns, tables, tags and loads that need a look, the most urgent first.
import { Badge, Group, Text } from "@mantine/core";
import { CircleCheck } from "lucide-react";
import { useRpc } from "@/api";
import { useTables } from "@/api/catalog";
import { CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import {
  type ListQualityResponse,
  type LoadQuality,
  QualityService,
} from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import classes from "./Overview.module.css";
import { useT } from "./texts";

const SHOWN = 6;
const COLORS = {
  held: "red",
  problem: "red",
  failing: "red",
  drift: "yellow",
  rejected: "yellow",
  sensitive: "yellow",
  neverRun: "gray",
};

function Issues({ tags, quality }: { tags: Tag[]; quality: ListQualityResponse }) {
  const { loads, problems, proposedSensitive } = quality;
  const [t, f, tables] = [useT(), useFormat(), useTables().data?.tables];
  const { can } = useSession();
  const campaigns = useRpc(CampaignService.method.listCampaigns, can("deliver") ? {} : undefined);
  const ofTag = (kind: keyof typeof COLORS, tag: Tag, detail: string) => ({
    kind,
    name: f.name(tag),
    to: paths.tag(tag.name),
    detail,
  });
  const ofLoad = (
    kind: "problem" | "drift" | "rejected" | "sensitive",
    { table }: Pick<LoadQuality, "table">,
    count: number | bigint,
  ) => ({
    kind,
    name: f.name(tables?.find(({ name }) => name === table) ?? { name: table }),
    to:
      kind === "rejected" && can("load") && can("reveal")
        ? withFragment(paths.sources(), { tab: "rejected", of: table })
        : paths.table(table),
    detail: t(`${kind}.detail`, { count }),
  });
  const kept = ({ newest }: Tag) =>
    newest ? t("failing.kept", { version: newest.version }) : t("failing.none");
  const issues = [
    ...(campaigns.data?.campaigns ?? []).flatMap(({ name, title, heldEntries }) =>
      heldEntries
        ? {
            kind: "held" as const,
            name: title || name,
            to: paths.campaign(name),
            detail: t("held.detail", { count: heldEntries.people }),
          }
        : [],
    ),
    ...[...new Set(problems.map(({ table }) => table))].map((table) =>
      ofLoad("problem", { table }, problems.filter((one) => one.table === table).length),
    ),
    ...tags.filter((tag) => tag.failing).map((tag) => ofTag("failing", tag, kept(tag))),
    ...loads
      .filter((load) => load.drift.length > 0)
      .map((load) => ofLoad("drift", load, load.drift.length)),
    ...loads
      .filter((load) => load.rejected > 0n)
      .map((load) => ofLoad("rejected", load, load.rejected)),
    ...(tables ?? []).flatMap(({ name: table }) => {
      const { length } = proposedSensitive.filter((column) => column.startsWith(`${table}.`));
      return length > 0 && can("define") ? ofLoad("sensitive", { table }, length) : [];
    }),
    // A template's predictions wait for their first night.
    ...tags
      .filter((tag) => !tag.newest && !tag.failing && !(tag.method === "predict" && tag.schedule))
      .map((tag) => ofTag("neverRun", tag, t("neverRun.detail"))),
  ];
  if (issues.length === 0) {
    return (
      <Group gap="xs" px="md" pb="md" c="dimmed">
        <CircleCheck size={16} color="var(--success)" />
        {t("attention.none")}
      </Group>
    );
  }
  return (
    <ul className={classes.issues}>
      {issues.slice(0, SHOWN).map(({ kind, name, to, detail }) => (
        <li key={`${kind} ${to}`}>
          <Badge color={COLORS[kind]}>{t(kind)}</Badge>
          <Text truncate>
            <Link plain to={to}>
              {name}
            </Link>
          </Text>
          <Text size="xs" c="dimmed" ml="auto" truncate title={detail}>
            {detail}
          </Text>
        </li>
      ))}
      {issues.length > SHOWN && (
        <li>
          <Text size="xs" c="dimmed">
            {t("attention.more", { count: issues.length - SHOWN })}
          </Text>
        </li>
      )}
    </ul>
  );
}

export default function Attention({ tags }: { tags: Tag[] }) {
  const t = useT();
  const quality = useRpc(QualityService.method.listQuality, {});
  return (
    <Section flush title={t("attention")}>
      <Loaded query={quality} height={72}>
        {(data) => <Issues tags={tags} quality={data} />}
      </Loaded>
    </Section>
  );
}
