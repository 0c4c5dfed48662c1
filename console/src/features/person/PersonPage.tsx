// One person: profile, timeline and identity.

import { Button } from "@mantine/core";
import { UserRoundX } from "lucide-react";
import { lazy, Suspense, useState } from "react";
import { call, useLoad } from "@/api";
import { IdentityService } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import { useSession } from "@/api/session";
import { useAdvanced } from "@/app/advanced";
import { Link, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Empty } from "@/ui/Empty";
import { Loaded, Loading } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { PageTabs } from "@/ui/PageTabs";
import { IdentityTab } from "./IdentityTab";
import { MergeDialog } from "./MergeDialog";
import { ProfileTab } from "./ProfileTab";
import { TimelineTab } from "./TimelineTab";
import { useT } from "./texts";
import { usePersonTitle } from "./title";

const ConsentHistory = lazy(() => import("@/features/consent-record/ConsentHistory"));
const PersonConsent = lazy(() => import("@/features/channels/Consent"));
const PersonPrivacy = lazy(() => import("@/features/privacy/PersonPrivacy"));
const PersonPurposes = lazy(() => import("@/features/purposes/PersonPurposes"));
const PersonReplies = lazy(async () => ({
  default: (await import("@/features/channels/Replies")).PersonReplies,
}));
const PersonTags = lazy(() => import("@/features/manual-tags/PersonTags"));

const TABS = ["profile", "manual", "timeline", "identity", "consent"] as const;

export function PersonPage({ oneid }: { oneid: string }) {
  const [t, { can }] = [useT(), useSession()];
  const [chosen, setTab] = useFragment("tab", "profile");
  const [merging, setMerging] = useState(false);
  const tab = TABS.find((known) => known === chosen) ?? "profile";
  const identity = useLoad(["person identity", oneid], ({ at, signal }) =>
    call(
      IdentityService.method.explain,
      { person: `oneid:${oneid}`, logIndex: at.logIndex },
      { signal },
    ),
  );
  const current = identity.data?.oneid;
  const title = usePersonTitle(identity.data);
  const advanced = useAdvanced();
  const notes = [
    advanced && current && `OneID ${current}`,
    current && String(current) !== oneid && t("redirected", { oneid }),
  ];
  const unknown = (
    <Empty
      icon={UserRoundX}
      title={t("unknown")}
      description={t("unknownHint")}
      action={
        <Button component={Link} to={paths.people()} variant="default">
          {t("tab.search")}
        </Button>
      }
    />
  );
  const tabs = TABS.map((value) => ({ value, label: t(`tab.${value}`) }));
  return (
    <Page
      title={title ?? t("list.person")}
      parent={{ label: t("title"), to: paths.people() }}
      description={notes.filter(Boolean).join(" · ") || undefined}
      tabs={!identity.isError && <PageTabs value={tab} onChange={setTab} tabs={tabs} />}
      actions={
        current !== undefined && (
          <>
            {can("edit_identity") && (
              <Button variant="default" onClick={() => setMerging(true)}>
                {t("merge.open")}
              </Button>
            )}
            <Suspense>{can("privacy") && <PersonPrivacy oneid={current} />}</Suspense>
          </>
        )
      }
    >
      <Loaded query={identity} height={320} empty={unknown}>
        {(person) => (
          <>
            {tab === "profile" && <ProfileTab identity={person} />}
            {tab === "timeline" && <TimelineTab oneid={person.oneid} />}
            {tab === "identity" && <IdentityTab identity={person} />}
            <Suspense fallback={<Loading />}>
              {tab === "manual" && <PersonTags oneid={person.oneid} />}
              {tab === "consent" && <ConsentHistory oneid={person.oneid} />}
              {tab === "consent" && can("deliver") && <PersonReplies oneid={person.oneid} />}
              {tab === "consent" && can("deliver") && <PersonPurposes oneid={person.oneid} />}
              {tab === "consent" && can("deliver") && <PersonConsent oneid={person.oneid} />}
            </Suspense>
          </>
        )}
      </Loaded>
      {merging && current !== undefined && (
        <MergeDialog oneid={current} onClose={() => setMerging(false)} />
      )}
    </Page>
  );
}
