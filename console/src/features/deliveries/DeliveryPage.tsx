// One delivery: its progress, its controls, what it sends and its report.
import { Box, Button, Stack, Text } from "@mantine/core";
import { SearchX } from "lucide-react";
import { useState } from "react";
import { useRpc, useWrite, write } from "@/api";
import {
  type Delivery,
  DeliveryService,
  type SyncProgress,
} from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { Link, setFragment } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { ExpressionWords } from "@/conditions";
import { PinButton } from "@/features/dashboards/PinButton";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Empty } from "@/ui/Empty";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { notifyError } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { DeliveryApproval } from "./Approval";
import { Problem, Simulated, StatusBadge } from "./Badges";
import classes from "./Deliveries.module.css";
import { Inbox } from "./Inbox";
import { GoalWords, MessageView } from "./MessageView";
import { OutcomeBar, OutcomeTable } from "./Outcomes";
import { POLL_MS, useChannel, useDeliveryTitle } from "./queries";
import { Report } from "./Report";
import { ReportedProblem } from "./ReportedProblem";
import type { DeliverySpec } from "./spec";
import { actionsOf, isActive, isWaiting, peopleWith } from "./status";
import { useT } from "./texts";
import { useWords } from "./words";

/** These cannot be undone. */
const CONFIRMED = ["cancel", "retry_failed", "confirm_removals"] as const;

function Controls({ delivery }: { delivery: Delivery }) {
  const [t, common] = [useT(), useCommon()];
  const { id, channel, simulated, campaign, outcomes, sync, json } = delivery;
  const control = useWrite(DeliveryService.method.controlDelivery);
  const [asked, setAsked] = useState<(typeof CONFIRMED)[number]>();
  const count = sync ? sync.heldRemovals : peopleWith(outcomes, "failed");
  return (
    <>
      {simulated && !isWaiting(delivery) && (
        <Button variant="default" onClick={() => setFragment({ inbox: channel })}>
          {t("inbox")}
        </Button>
      )}
      {!campaign && (
        <Button
          variant="default"
          component={Link}
          to={withFragment(paths.deliver(), { draft: json, step: sync ? "set" : "content" })}
        >
          {common("duplicate")}
        </Button>
      )}
      {actionsOf(delivery).map((action) => {
        const confirmed = CONFIRMED.find((each) => each === action);
        return (
          <Button
            key={action}
            variant={action === "resume" || action === "confirm_removals" ? undefined : "default"}
            loading={control.isPending && control.variables.action === action}
            onClick={() =>
              confirmed
                ? setAsked(confirmed)
                : control.mutate({ id, action }, { onError: notifyError })
            }
          >
            {t(`action.${action}`)}
          </Button>
        );
      })}
      {asked && (
        <ConfirmDialog
          opened
          danger={asked !== "retry_failed"}
          title={t(`action.${asked}`)}
          confirmLabel={t(`action.${asked}`)}
          onClose={() => setAsked(undefined)}
          onConfirm={() => write(DeliveryService.method.controlDelivery, { id, action: asked })}
        >
          {t(sync && asked === "cancel" ? "ask.cancelSync" : `ask.${asked}`, { count })}
        </ConfirmDialog>
      )}
    </>
  );
}

function Sync({ sync }: { sync: SyncProgress }) {
  const [t, f] = [useT(), useFormat()];
  const words = useWords();
  return (
    <Section title={t("sync")}>
      <Facts
        items={[
          { label: t("sync.members"), value: f.number(sync.members) },
          { label: t("sync.last"), value: f.time(sync.syncedUnixUs) },
          { label: t("sync.added"), value: f.number(sync.added) },
          { label: t("sync.removed"), value: f.number(sync.removed) },
          sync.heldRemovals > 0n && { label: t("sync.held"), value: f.number(sync.heldRemovals) },
          ...sync.omitted.map(({ reason, people }) => ({
            label: t("sync.omitted", { reason: words.name("reason", reason) }),
            value: f.number(people),
          })),
        ]}
      />
    </Section>
  );
}

function Progress({ delivery }: { delivery: Delivery }) {
  const [t, f, { outcomes, audience, state }] = [useT(), useFormat(), delivery];
  const titleOf = useDeliveryTitle();
  if (isWaiting(delivery) && audience === 0n)
    return (
      <Section title={t("outcomes")}>
        <Text c="dimmed">{t("notFrozen")}</Text>
      </Section>
    );
  const done = f.number(audience - peopleWith(outcomes, "pending"));
  const progress =
    state === "preparing" ? t("preparing") : t("progress", { done, count: audience });
  return (
    <Section flush title={t("outcomes")} description={<span role="status">{progress}</span>}>
      <Box px="md" pb="sm">
        <OutcomeBar outcomes={outcomes} />
      </Box>
      <OutcomeTable outcomes={outcomes} title={titleOf(delivery)} />
    </Section>
  );
}

function Details({ delivery }: { delivery: Delivery }) {
  const [t, f, words, channel] = [useT(), useFormat(), useWords(), useChannel(delivery.channel)];
  const { id, campaign, sync, state, outcomes, finishedUnixUs } = delivery;
  const titleOf = useDeliveryTitle();
  const spec: DeliverySpec = JSON.parse(delivery.json);
  const measured = !sync && !campaign;
  return (
    <Stack>
      {state !== "awaiting_approval" && <ReportedProblem of={delivery} />}
      <Warnings of={delivery} />
      <DeliveryApproval delivery={delivery} />
      <Problem text={peopleWith(outcomes, "unknown") > 0n && t("unknownNote")} />
      <div className={classes.columns}>
        {sync ? <Sync sync={sync} /> : <Progress delivery={delivery} />}
        <Section>
          <Facts
            items={[
              campaign
                ? {
                    label: t("campaign"),
                    value: <Link to={paths.campaign(campaign)}>{campaign}</Link>,
                  }
                : { label: t("audience"), value: <ExpressionWords text={spec.audience} /> },
              { label: t("channel"), value: channel.title },
              measured && { label: t("holdout"), value: f.percent((spec.holdout ?? 0) / 100) },
              measured && { label: t("goal"), value: <GoalWords goal={spec.goal} /> },
              sync && { label: t("set"), value: spec.set },
              spec.tags && { label: t("sync.tags"), value: spec.tags.join(", ") },
              sync && {
                label: t("every"),
                value: spec.every ? words.span(spec.every) : t("every.once"),
              },
              { label: t("author"), value: delivery.author },
              { label: t("created"), value: f.time(delivery.createdUnixUs) },
              delivery.sendUnixUs !== undefined && {
                label: t("sendAt"),
                value: f.time(delivery.sendUnixUs),
              },
              { label: t("finished"), value: f.time(finishedUnixUs) },
            ]}
          />
        </Section>
      </div>
      {measured && state !== "preparing" && !isWaiting(delivery) && (
        <Report
          of={{ delivery: id }}
          title={titleOf(delivery)}
          version={`${state} ${finishedUnixUs}`}
        />
      )}
      {!sync && (
        <Section title={t("content")}>
          <MessageView message={spec} />
        </Section>
      )}
    </Stack>
  );
}

export function DeliveryPage({ id }: { id: string }) {
  const t = useT();
  const query = useRpc(
    DeliveryService.method.getDelivery,
    { id },
    {
      staleTime: 0,
      refetchInterval: ({ state }) =>
        POLL_MS[state.data?.delivery && isActive(state.data.delivery) ? "active" : "idle"],
    },
  );
  const titleOf = useDeliveryTitle();
  const delivery = query.data?.delivery;
  return (
    <Page
      title={delivery ? titleOf(delivery) : id}
      parent={{ label: t("title"), to: paths.deliveries() }}
      badges={
        delivery && (
          <>
            <StatusBadge delivery={delivery} />
            <Simulated if={delivery.simulated} />
          </>
        )
      }
      actions={
        delivery && (
          <>
            {delivery.mode === "send" && !delivery.campaign && !isWaiting(delivery) && (
              <PinButton tile={{ delivery: id }} />
            )}
            <Controls delivery={delivery} />
          </>
        )
      }
    >
      <Loaded query={query} height={320} empty={<Empty icon={SearchX} title={t("missing")} />}>
        {() => delivery && <Details delivery={delivery} />}
      </Loaded>
      <Inbox />
    </Page>
  );
}
