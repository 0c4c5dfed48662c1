// One campaign: its controls, its report, its rules and its steps.
import { ActionIcon, Button, Menu, Stack } from "@mantine/core";
import { Ellipsis, SearchX } from "lucide-react";
import { useState } from "react";
import { useRead, useRpc, useWrite, write } from "@/api";
import { type Campaign, CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { go, Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { ExpressionWords } from "@/conditions";
import { tagName, useVocabulary } from "@/conditions/vocabulary";
import { PinButton } from "@/features/dashboards/PinButton";
import { ReportedProblem, Simulated } from "@/features/deliveries/Badges";
import classes from "@/features/deliveries/Deliveries.module.css";
import { GoalWords } from "@/features/deliveries/MessageView";
import { POLL_MS } from "@/features/deliveries/queries";
import { Report } from "@/features/deliveries/Report";
import { useWords } from "@/features/deliveries/words";
import { useCommon } from "@/i18n";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Empty } from "@/ui/Empty";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { notifyError } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { HeldEntries } from "./HeldEntries";
import { Steps } from "./Steps";
import type { CampaignSpec } from "./spec";
import { useT } from "./texts";
import { StartWords, StateBadge } from "./Words";

function StartFacts({ spec: { start, audience } }: { spec: CampaignSpec }) {
  const [t, common] = [useT(), useCommon()];
  const size = useRead(
    SegmentService.method.count,
    audience && !start.enters ? { expression: { case: "expr", value: audience } } : undefined,
  ).data;
  return (
    <Facts
      items={[
        { label: t("start"), value: <StartWords start={start} /> },
        size && { label: t("audienceNow"), value: common("people", { count: size.count }) },
      ]}
    />
  );
}

function Controls({ campaign, spec }: { campaign: Campaign; spec: CampaignSpec }) {
  const [t, common] = [useT(), useCommon()];
  const { name, state, origin } = campaign;
  const control = useWrite(CampaignService.method.controlCampaign);
  const [asked, setAsked] = useState<"start" | "end" | "delete">();
  const live = state === "running" || state === "paused";
  const toggle = state === "running" ? "pause" : "resume";
  const copy = { ...spec, campaign: "", title: t("copyOf", { title: spec.title || name }) };
  async function confirm(action: NonNullable<typeof asked>) {
    if (action !== "delete")
      return await write(CampaignService.method.controlCampaign, { name, action });
    await write(CampaignService.method.deleteCampaign, { name });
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
      {state === "draft" && origin !== "repository" && (
        <Button variant="default" component={Link} to={paths.campaignEditor(name)}>
          {common("edit")}
        </Button>
      )}
      {state === "draft" && <Button onClick={() => setAsked("start")}>{t("action.start")}</Button>}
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
          danger={asked !== "start"}
          title={`${t(`action.${asked}`)} · ${spec.title || name}`}
          confirmLabel={t(`action.${asked}`)}
          onClose={() => setAsked(undefined)}
          onConfirm={() => confirm(asked)}
        >
          <Stack gap="sm">
            {asked === "start" && <StartFacts spec={spec} />}
            {t(`ask.${asked}`)}
          </Stack>
        </ConfirmDialog>
      )}
    </>
  );
}

function Rules({ campaign, spec }: { campaign: Campaign; spec: CampaignSpec }) {
  const [t, v, words] = [useT(), useVocabulary(), useWords()];
  const { audience, layer, exit, reentry = "never" } = spec;
  const started = campaign.state !== "draft";
  const { f } = v;
  return (
    <Section>
      <Facts
        items={[
          started && { label: t("entered"), value: f.number(campaign.entered) },
          started && { label: t("active"), value: f.number(campaign.active) },
          { label: t("start"), value: <StartWords start={spec.start} /> },
          campaign.nextStartUnixUs !== undefined && {
            label: t("next"),
            value: f.time(campaign.nextStartUnixUs),
          },
          audience !== undefined && {
            label: t("audience"),
            value: <ExpressionWords text={audience} />,
          },
          { label: t("holdout"), value: f.percent((spec.holdout ?? 0) / 100) },
          { label: t("goal"), value: <GoalWords goal={spec.goal} /> },
          layer !== undefined && { label: t("layer"), value: tagName(v, layer) },
          exit !== undefined && { label: t("exit"), value: <ExpressionWords text={exit} /> },
          {
            label: t("reentry"),
            value:
              reentry === "never"
                ? t("reentry.never")
                : t("reentry.after", { span: words.span(reentry) }),
          },
          spec.confirm_above !== undefined && {
            label: t("confirmAbove"),
            value: f.number(spec.confirm_above),
          },
          started && { label: t("author"), value: campaign.author },
          started && { label: t("started"), value: f.time(campaign.startedUnixUs) },
        ]}
      />
    </Section>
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
  const shown = campaign && { campaign, spec: JSON.parse(campaign.json) as CampaignSpec };
  const title = campaign?.title || name;
  return (
    <Page
      title={title}
      parent={{ label: t("title"), to: paths.campaigns() }}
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
          shown && (
            <Stack>
              {/* Held entries have their own panel. */}
              {campaign.problemDetail?.id !== "entries_held" && <ReportedProblem of={campaign} />}
              {campaign.heldEntries && <HeldEntries name={name} held={campaign.heldEntries} />}
              {campaign.entered > 0n && (
                <Report
                  of={{ campaign: name }}
                  title={title}
                  version={`${campaign.state} ${Boolean(campaign.steps[0]?.waiting)}`}
                />
              )}
              <div className={classes.columns}>
                <Section title={t("steps")}>
                  <Steps campaign={campaign} steps={shown.spec.steps} />
                </Section>
                <Rules {...shown} />
              </div>
            </Stack>
          )
        }
      </Loaded>
    </Page>
  );
}
