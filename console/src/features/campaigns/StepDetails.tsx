// The panel of one step of a saved campaign: what it does, and the outcomes of its messages.
import { Button, Group, Stack, Text } from "@mantine/core";
import { useRpc } from "@/api";
import type { Campaign, CampaignStep } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { type Delivery, DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { ExpressionWords } from "@/conditions";
import { ContentView, MessageView } from "@/features/deliveries/MessageView";
import { LedgerCount, OutcomeBar } from "@/features/deliveries/Outcomes";
import { POLL_MS, useChannel } from "@/features/deliveries/queries";
import { ReportedProblem } from "@/features/deliveries/ReportedProblem";
import type { Message } from "@/features/deliveries/spec";
import { OUTCOME_COLORS, peopleOf, peopleWith } from "@/features/deliveries/status";
import { useWords } from "@/features/deliveries/words";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Facts } from "@/ui/Facts";
import { StepIcon } from "./canvas/Faces";
import { Panel } from "./canvas/Workspace";
import { edgesOf, type Journey, type LinkedStep } from "./graph";
import { BranchWords, StepSummary } from "./StepSummary";
import { lookOf, useStepNames } from "./stepNames";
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

interface Props {
  campaign: Campaign;
  journey: Journey;
  step: LinkedStep;
  /** Absent: the campaign is a draft. */
  progress?: CampaignStep;
  editable: boolean;
  onClose(): void;
}

function Messages({ campaign, step, progress }: Props) {
  const listed = useRpc(
    DeliveryService.method.listDeliveries,
    progress && { campaign: campaign.name },
    { staleTime: 0, refetchInterval: POLL_MS[campaign.state === "running" ? "active" : "idle"] },
  ).data?.deliveries;
  const [own, fallback] = (progress?.deliveries ?? []).map((id) =>
    listed?.find((each) => each.id === id),
  );
  const message = step.send ?? step.alert;
  return (
    <Stack gap="xs">
      {message && <Sent message={message} delivery={own} />}
      {message?.fallback && <Sent fallback message={message.fallback} delivery={fallback} />}
    </Stack>
  );
}

/** Where people go from the step, and what share of those who have moved on went there. */
function Ways({ journey, step, progress }: Props) {
  const [t, f, names] = [useT(), useFormat(), useStepNames(journey)];
  const counted = progress?.counted ? progress.edges : [];
  const total = counted.reduce((sum, { people }) => sum + people, 0n);
  const edges = edgesOf(step);
  return (
    <Facts
      items={edges.map((edge) => {
        const taken = counted.find(({ name }) => name === edge.name);
        const branch = step.branch?.[edge.index];
        const value = (
          <>
            <Group justify="space-between" wrap="nowrap" align="flex-start">
              {names.full(edge.to)}
              {taken && edges.length > 1 && total > 0n && (
                <Text c="dimmed" flex="none">
                  {f.share(taken.people, total)}
                </Text>
              )}
            </Group>
            {branch && (
              <Text size="xs" c="dimmed">
                <BranchWords branch={branch} journey={journey} />
              </Text>
            )}
          </>
        );
        return { label: names.edge(edge) || t("edge.next"), value };
      })}
    />
  );
}

export function StepDetails(props: Props) {
  const { campaign, journey, step, progress, editable, onClose } = props;
  const [t, common, names] = [useT(), useCommon(), useStepNames(journey)];
  const editor = withFragment(paths.campaignEditor(campaign.name), { step: step.id });
  return (
    <Panel
      icon={<StepIcon look={lookOf(step)} />}
      title={names.full(step.id)}
      onClose={onClose}
      actions={
        editable && (
          <Button variant="subtle" size="compact-sm" component={Link} to={editor}>
            {common("edit")}
          </Button>
        )
      }
    >
      {step.send || step.alert ? (
        <Messages {...props} />
      ) : (
        <div>
          <StepSummary step={step} journey={journey} />
        </div>
      )}
      {step.task && <ContentView content={{ title: step.task.reason, text: step.task.text }} />}
      {step.if && <div>{t.rich("onlyIf", { condition: <ExpressionWords text={step.if} /> })}</div>}
      <Ways {...props} />
      {progress && !progress.counted && <Text c="dimmed">{t("count.none")}</Text>}
    </Panel>
  );
}
