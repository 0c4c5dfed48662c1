// The tag policy: its rules, and the tags that need attention because of it.
import { Alert, Button } from "@mantine/core";
import { useState } from "react";
import { refresh, useRpc } from "@/api";
import { PolicyService } from "@/api/gen/tagma/catalog/v1/policy_service_pb";
import { useSession } from "@/api/session";
import { useFragment, useFragmentJson } from "@/app/navigation";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { PageTabs } from "@/ui/PageTabs";
import { PlanDialog } from "@/ui/PlanDialog";
import { isPolicy, type Policy, readPolicy, writePolicy } from "./document";
import { DeprecatedTags, Violations } from "./Reports";
import { Rules } from "./Rules";
import { useT } from "./texts";

const TABS = ["rules", "violations", "deprecated"] as const;

interface Draft {
  policy: Policy;
  /** The stored document from which it started. */
  base: string;
}

export default function Screen() {
  const [t, readOnly] = [useT(), !useSession().can("manage_policy")];
  const [tab, setTab] = useFragment("tab", "rules");
  const [inUrl, setDraft] = useFragmentJson<Draft | null>("draft", null, (value) =>
    isPolicy(Object(value).policy),
  );
  const draft = readOnly ? null : inUrl;
  const [reviewing, setReviewing] = useState(false);
  const query = useRpc(PolicyService.method.getPolicy, {});
  const tabs = TABS.map((value) => ({ value, label: t(`tab.${value}`) }));
  function review() {
    refresh();
    setReviewing(true);
  }
  function finish() {
    setReviewing(false);
    setDraft(null);
    notify(t("saved"));
  }
  const actions = draft && (
    <>
      <Button variant="default" onClick={() => setDraft(null)}>
        {t("discard")}
      </Button>
      <Button onClick={review}>{t("review")}</Button>
    </>
  );
  return (
    <Page
      title={t("title")}
      description={readOnly && t("readOnly")}
      readPoint={false}
      actions={actions}
      tabs={<PageTabs value={tab} onChange={setTab} tabs={tabs} />}
    >
      {tab === "deprecated" ? (
        <DeprecatedTags />
      ) : (
        <Loaded query={query}>
          {({ json, violations }) =>
            tab === "violations" ? (
              <Violations violations={violations} />
            ) : (
              <Rules
                policy={draft?.policy ?? readPolicy(json)}
                readOnly={readOnly}
                onChange={(policy) => setDraft({ policy, base: draft?.base ?? json })}
              />
            )
          }
        </Loaded>
      )}
      {reviewing && draft && (
        <PlanDialog
          request={{ files: [{ name: t("title"), text: writePolicy(draft.policy) }] }}
          title={t("review")}
          onClose={() => setReviewing(false)}
          onApplied={finish}
        >
          {draft.base !== query.data?.json && <Alert color="yellow">{t("overtaken")}</Alert>}
        </PlanDialog>
      )}
    </Page>
  );
}
