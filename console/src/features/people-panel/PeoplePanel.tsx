// The side panel that every number of people opens: members, profile, save, refine and export.
import { Button, Group, Stack, Tabs } from "@mantine/core";
import { useState } from "react";
import type { People } from "@/api/people";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { SaveAudienceDialog } from "@/features/audience-builder/SaveAudienceDialog";
import { DeliverButton } from "@/features/delivery-wizard/DeliverButton";
import { StaleTags } from "@/features/tags/StaleTags";
import { useCommon } from "@/i18n";
import { Loaded } from "@/ui/Loaded";
import { SidePanel } from "@/ui/SidePanel";
import { Warnings } from "@/ui/Warnings";
import { AudienceSize, Nobody } from "./AudienceSize";
import { ExportButton } from "./ExportButton";
import { Members } from "./Members";
import { Profile } from "./Profile";
import { type Audience, useAudience } from "./queries";
import { useT } from "./texts";

interface Props {
  people: People;
  title: string;
  onClose(): void;
}

export default function PeoplePanel({ people, title: given, onClose }: Props) {
  const common = useCommon();
  const title = given || common("everybody");
  const query = useAudience(people, title);
  const current = query.isPlaceholderData ? undefined : query.data?.audience;
  return (
    <SidePanel
      opened
      onClose={onClose}
      title={title}
      width={800}
      footer={<Actions people={people} title={title} audience={current} />}
    >
      <Loaded query={query} height={400}>
        {({ audience, counted }) => (
          <Stack gap="sm">
            <AudienceSize counted={counted} />
            <StaleTags names={audience.tags} />
            <Warnings of={counted} />
            {audience.count ? <Contents key={audience.title} audience={audience} /> : <Nobody />}
          </Stack>
        )}
      </Loaded>
    </SidePanel>
  );
}

function Contents({ audience }: { audience: Audience }) {
  const t = useT();
  const { can } = useSession();
  if (!can("list_members")) return <Profile audience={audience} baseline="everybody" compact />;
  return (
    <Tabs defaultValue="members" keepMounted={false}>
      <Tabs.List mb="sm">
        <Tabs.Tab value="members">{t("tab.members")}</Tabs.Tab>
        <Tabs.Tab value="profile">{t("tab.profile")}</Tabs.Tab>
      </Tabs.List>
      <Tabs.Panel value="members">
        <Members audience={audience} pageSize={20} />
      </Tabs.Panel>
      <Tabs.Panel value="profile">
        <Profile audience={audience} baseline="everybody" compact />
      </Tabs.Panel>
    </Tabs>
  );
}

function Actions({
  people,
  title,
  audience,
}: {
  people: People;
  title: string;
  audience?: Audience;
}) {
  const t = useT();
  const { can } = useSession();
  const [saving, setSaving] = useState(false);
  return (
    <Group gap="xs" w="100%">
      <Button
        variant="subtle"
        component={Link}
        to={withFragment(paths.draftAudience(people), { title })}
        mr="auto"
      >
        {t("analyze")}
      </Button>
      <Button variant="default" component={Link} to={paths.audienceBuilder(people)}>
        {t("refine")}
      </Button>
      <ExportButton audience={audience} variant="default" />
      <DeliverButton people={people} title={title} variant="default" />
      {can("define_segments") && <Button onClick={() => setSaving(true)}>{t("save")}</Button>}
      {saving && (
        <SaveAudienceDialog
          opened
          onClose={() => setSaving(false)}
          people={people}
          suggestedName={title}
        />
      )}
    </Group>
  );
}
