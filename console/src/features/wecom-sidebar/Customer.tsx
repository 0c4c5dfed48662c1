// One customer in one narrow column: tasks, summary, offers, recommendations, orders and manual tags.
import { Group, Stack, Text, Title } from "@mantine/core";
import { useRead } from "@/api";
import { purchaseOf, useBusinessEvents } from "@/api/businessEvents";
import { useTags } from "@/api/catalog";
import { type PersonTag, ProfileService } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import PersonTags from "@/features/manual-tags/PersonTags";
import { ProfileSectionCard } from "@/features/person/ProfileSectionCard";
import { Summary } from "@/features/person/Summary";
import { Days } from "@/features/person/TimelineTab";
import { usePersonTitle } from "@/features/person/title";
import NextOffers from "@/features/slots/NextOffers";
import { PersonTasks } from "@/features/tasks/PersonTasks";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Notice } from "./Notice";
import { useT } from "./texts";

const ORDERS_SHOWN = 5;

function Recommendations({ values }: { values: PersonTag[] }) {
  const t = useT();
  // The summary shows the next offer.
  const definitions = useTags().data?.tags.filter(
    ({ method, concept }) => method === "recommend" && concept !== "next_offer",
  );
  const tags = values.filter(
    (tag) => tag.value && definitions?.some(({ name }) => name === tag.name),
  );
  if (tags.length === 0) return null;
  return <ProfileSectionCard section={{ heading: t("recommendations"), tags, tables: [] }} />;
}

function Orders({ person }: { person: string }) {
  const t = useT();
  const purchase = purchaseOf(useBusinessEvents().data?.events);
  const request = { person, occurrences: true, occurrencesOnly: true, pageSize: 200 };
  const timeline = useRead(ProfileService.method.timeline, purchase && request);
  if (!purchase) return null;
  return (
    <Section title={t("orders")}>
      <Loaded query={timeline}>
        {({ entries }) => {
          const orders = entries.filter(
            (entry) => entry.occurrence?.businessEvent === purchase.name,
          );
          if (orders.length === 0) return <Text c="dimmed">{t("orders.none")}</Text>;
          return <Days entries={orders.slice(0, ORDERS_SHOWN)} />;
        }}
      </Loaded>
    </Section>
  );
}

export function Customer({ person }: { person: string }) {
  const [t, { can }] = [useT(), useSession()];
  const profile = useRead(ProfileService.method.profile, {
    person,
    withoutTemplate: true,
    rows: 0,
  });
  const title = usePersonTitle(profile.data);
  return (
    <Loaded query={profile} empty={<Notice title={t("unknown")} description={t("unknown.note")} />}>
      {({ oneid, tags }) => (
        <Stack gap="sm">
          <Group justify="space-between">
            <Title order={1} size="h2">
              <bdi aria-busy={!title}>{title}</bdi>
            </Title>
            <Link to={paths.person(oneid)}>{t("full")}</Link>
          </Group>
          {can("tasks") && <PersonTasks oneid={oneid} title={t("tasks")} />}
          <Summary oneid={oneid} />
          <NextOffers oneid={oneid} />
          <Recommendations values={tags} />
          <Orders person={`oneid:${oneid}`} />
          <PersonTags oneid={oneid} />
        </Stack>
      )}
    </Loaded>
  );
}
