// The steps of a campaign, with the people at each and the outcomes of its messages.
import { Group, Stack, Text, Timeline } from "@mantine/core";
import { useRpc } from "@/api";
import type { Campaign } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { type Delivery, DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { ExpressionWords } from "@/conditions";
import { tagName, useVocabulary } from "@/conditions/vocabulary";
import { ReportedProblem } from "@/features/deliveries/Badges";
import { ContentView, MessageView } from "@/features/deliveries/MessageView";
import { LedgerCount, OutcomeBar } from "@/features/deliveries/Outcomes";
import { POLL_MS, useChannel } from "@/features/deliveries/queries";
import type { Message } from "@/features/deliveries/spec";
import { OUTCOME_COLORS, peopleOf, peopleWith } from "@/features/deliveries/status";
import { useWords } from "@/features/deliveries/words";
import { type Step, stepKind } from "./spec";
import { useT } from "./texts";

function Results({ delivery }: { delivery: Delivery }) {
  const { id, title, outcomes, problem } = delivery;
  const [t, words] = [useT(), useWords()];
  const names = Object.keys(OUTCOME_COLORS).filter((name) => peopleWith(outcomes, name) > 0n);
  if (names.length === 0 && !problem) return null;
  return (
    <>
      <ReportedProblem of={delivery} />
      <OutcomeBar outcomes={outcomes} />
      <Group gap="0 16px" fz="xs" lh="24px">
        {names.map((name) => (
          <Text key={name} size="xs" c={name === "failed" ? "red" : undefined}>
            {words.name("outcome", name)}{" "}
            <LedgerCount
              count={peopleWith(outcomes, name)}
              expr={peopleOf(outcomes, name)}
              title={`${title || id} · ${words.name("outcome", name)}`}
            />
          </Text>
        ))}
        <Link to={paths.delivery(id)}>{t("details")}</Link>
      </Group>
    </>
  );
}

function Sent({
  message,
  delivery,
  fallback,
}: {
  message: Message;
  delivery?: Delivery;
  fallback?: boolean;
}) {
  const [t, { title }] = [useT(), useChannel(message.channel)];
  return (
    <>
      <Text c="dimmed">{t(fallback ? "fallback" : "through", { title })}</Text>
      <MessageView message={message} />
      {delivery && <Results delivery={delivery} />}
    </>
  );
}

function Body({ step, deliveries }: { step: Step; deliveries: (Delivery | undefined)[] }) {
  const [t, v, words] = [useT(), useVocabulary(), useWords()];
  const { task, condition, wait } = step;
  const message = step.send ?? step.alert;
  return (
    <Stack gap={6} mt={2}>
      {step.if && <div>{t.rich("onlyIf", { condition: <ExpressionWords text={step.if} /> })}</div>}
      {wait && <Text c="dimmed">{words.span(wait)}</Text>}
      {condition && (
        <div>{t.rich("continueIf", { condition: <ExpressionWords text={condition} /> })}</div>
      )}
      {message && <Sent message={message} delivery={deliveries[0]} />}
      {message?.fallback && <Sent fallback message={message.fallback} delivery={deliveries[1]} />}
      {task && (
        <>
          <Text c="dimmed">
            {t("assignedTo", { tag: tagName(v, task.assignee) })}
            {task.due && ` · ${t("due", { span: words.span(task.due) })}`}
          </Text>
          <ContentView content={{ title: task.reason, text: task.text }} />
        </>
      )}
    </Stack>
  );
}

export function Steps({ campaign, steps }: { campaign: Campaign; steps: readonly Step[] }) {
  const t = useT();
  const deliveries = useRpc(
    DeliveryService.method.listDeliveries,
    { campaign: campaign.name },
    { staleTime: 0, refetchInterval: POLL_MS[campaign.state === "running" ? "active" : "idle"] },
  ).data?.deliveries;
  return (
    <Timeline bulletSize={22} lineWidth={1}>
      {steps.map((step, index) => {
        const { waiting = 0n, deliveries: ids = [] } = campaign.steps[index] ?? {};
        return (
          <Timeline.Item key={index} bullet={<Text size="xs">{index + 1}</Text>}>
            <Group justify="space-between">
              <Text fw={600}>{t(`step.${stepKind(step)}`)}</Text>
              {waiting > 0n && <Text c="dimmed">{t("waiting", { count: waiting })}</Text>}
            </Group>
            <Body
              step={step}
              deliveries={ids.map((id) => deliveries?.find((each) => each.id === id))}
            />
          </Timeline.Item>
        );
      })}
    </Timeline>
  );
}
