// One campaign: its controls, its journey and its report.
import { ActionIcon, Button, Menu, Stack } from "@mantine/core";
import { ChartColumn, Ellipsis, SearchX } from "lucide-react";
import { useMemo, useState } from "react";
import { useRpc, useWrite, write } from "@/api";
import { deleteDocument } from "@/api/documents";
import { type Campaign, CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { useSession } from "@/api/session";
import { go, Link, useFragment } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { PinButton } from "@/features/dashboards/PinButton";
import { CampaignApproval } from "@/features/deliveries/Approval";
import { Simulated } from "@/features/deliveries/Badges";
import { POLL_MS } from "@/features/deliveries/queries";
import { Report } from "@/features/deliveries/Report";
import { ReportedProblem } from "@/features/deliveries/ReportedProblem";
import { useCommon } from "@/i18n";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { notifyError } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { PageTabs } from "@/ui/PageTabs";
import { Warnings } from "@/ui/Warnings";
import { linked } from "./graph";
import { HeldEntries } from "./HeldEntries";
import { JourneyView } from "./JourneyView";
import { StartButton } from "./StartButton";
import type { CampaignSpec } from "./spec";
import { useStepNames } from "./stepNames";
import { useT } from "./texts";
import { Why } from "./Why";
import { StateBadge } from "./Words";

const isEditable = ({ state, origin }: Campaign) => state !== "ended" && origin !== "repository";

function Controls({ campaign, spec }: { campaign: Campaign; spec: CampaignSpec }) {
  const [t, common] = [useT(), useCommon()];
  const { name, state, origin } = campaign;
  const control = useWrite(CampaignService.method.controlCampaign);
  const [asked, setAsked] = useState<"end" | "delete">();
  const live = state === "running" || state === "paused";
  const toggle = state === "running" ? "pause" : "resume";
  const copy = {
    ...spec,
    campaign: "",
    title: t("copyOf", { title: inOneLanguage(spec.title) || name }),
  };
  async function confirm(action: NonNullable<typeof asked>) {
    if (action !== "delete")
      return await write(CampaignService.method.controlCampaign, { name, action });
    await deleteDocument("campaign", campaign);
    go(paths.campaigns(), { replace: true });
  }
  return (
    <>
      <Menu>
        <Menu.Target>
          <ActionIcon aria-label={common("more")}>
            <Ellipsis size={16} />
          </ActionIcon>
        </Menu.Target>
        <Menu.Dropdown>
          <Menu.Item
            component={Link}
            to={withFragment(paths.campaignEditor(), { draft: JSON.stringify(copy) })}
          >
            {common("duplicate")}
          </Menu.Item>
          <Menu.Item
            color="red"
            disabled={!live && origin === "repository"}
            onClick={() => setAsked(live ? "end" : "delete")}
          >
            {t(live ? "action.end" : "action.delete")}
          </Menu.Item>
        </Menu.Dropdown>
      </Menu>
      {isEditable(campaign) && (
        <Button variant="default" component={Link} to={paths.campaignEditor(name)}>
          {common("edit")}
        </Button>
      )}
      {state === "draft" && <StartButton campaign={campaign} />}
      {live && (
        <Button
          variant={toggle === "pause" ? "default" : undefined}
          loading={control.isPending}
          onClick={() => control.mutate({ name, action: toggle }, { onError: notifyError })}
        >
          {t(`action.${toggle}`)}
        </Button>
      )}
      {asked && (
        <ConfirmDialog
          opened
          danger
          title={`${t(`action.${asked}`)} · ${inOneLanguage(spec.title) || name}`}
          confirmLabel={t(`action.${asked}`)}
          onClose={() => setAsked(undefined)}
          onConfirm={() => confirm(asked)}
        >
          {t(`ask.${asked}`)}
        </ConfirmDialog>
      )}
    </>
  );
}

function Notices({ campaign }: { campaign: Campaign }) {
  const { name, approval, heldEntries, problemDetail } = campaign;
  // Held entries and approvals have their own panels.
  const isExplained =
    problemDetail?.id === "entries_held" || ["pending", "rejected"].includes(approval?.state ?? "");
  return (
    <>
      {!isExplained && <ReportedProblem of={campaign} />}
      <Warnings of={campaign} />
      <CampaignApproval campaign={campaign} />
      {heldEntries && <HeldEntries name={name} held={heldEntries} />}
    </>
  );
}

function ReportView({ campaign, spec }: { campaign: Campaign; spec: CampaignSpec }) {
  const [t, names] = [useT(), useStepNames(linked(spec))];
  const { name, title, state, entered, steps } = campaign;
  return (
    <Stack>
      <Notices campaign={campaign} />
      {entered > 0n ? (
        <Report
          of={{ campaign: name }}
          title={inOneLanguage(title) || name}
          version={`${state} ${Boolean(steps[0]?.waiting)}`}
          stepName={names.full}
        />
      ) : (
        <Empty icon={ChartColumn} title={t("report.empty")} description={t("report.empty.note")} />
      )}
    </Stack>
  );
}

export function CampaignPage({ name }: { name: string }) {
  const t = useT();
  const query = useRpc(
    CampaignService.method.getCampaign,
    { name },
    {
      staleTime: 0,
      refetchInterval: ({ state }) =>
        POLL_MS[state.data?.campaign?.state === "running" ? "active" : "idle"],
    },
  );
  const campaign = query.data?.campaign;
  const json = campaign?.json;
  const spec = useMemo(() => json && (JSON.parse(json) as CampaignSpec), [json]);
  const shown = campaign && spec ? { campaign, spec } : undefined;
  const [chosen, setTab] = useFragment("tab");
  const mayLookUp = useSession().can("lookup");
  const tab = chosen === "report" || (chosen === "why" && mayLookUp) ? chosen : "journey";
  const title = inOneLanguage(campaign?.title) || name;
  return (
    <Page
      title={title}
      parent={{ label: t("title"), to: paths.campaigns() }}
      fill={tab === "journey"}
      tabs={
        campaign && (
          <PageTabs
            value={tab}
            onChange={setTab}
            tabs={[
              { value: "journey", label: t("journey") },
              { value: "report", label: t("report") },
              ...(mayLookUp ? [{ value: "why", label: t("why") }] : []),
            ]}
          />
        )
      }
      badges={
        campaign && (
          <>
            <StateBadge campaign={campaign} />
            <Simulated if={campaign.simulated} />
          </>
        )
      }
      actions={
        shown && (
          <>
            <PinButton tile={{ campaign: name }} />
            <Controls {...shown} />
          </>
        )
      }
    >
      <Loaded query={query} height={320} empty={<Empty icon={SearchX} title={t("missing")} />}>
        {() =>
          shown &&
          (tab === "why" ? (
            <Why name={name} spec={shown.spec} />
          ) : tab === "report" ? (
            <ReportView {...shown} />
          ) : (
            <JourneyView
              campaign={shown.campaign}
              editable={isEditable(shown.campaign)}
              notices={<Notices campaign={shown.campaign} />}
            />
          ))
        }
      </Loaded>
    </Page>
  );
}
