// "Test with this customer": one person's path and messages. Nothing is sent.
import { Button, Chip, Group, Stack, Text, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { FlaskConical } from "lucide-react";
import { useState } from "react";
import { useRpc } from "@/api";
import { CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import type { TestedMessage, TestedStep } from "@/api/gen/tagma/delivery/v1/campaign_test_pb";
import { useSession } from "@/api/session";
import { columnName, useVocabulary } from "@/conditions/vocabulary";
import { Problem } from "@/features/deliveries/Badges";
import { ChannelPreview } from "@/features/deliveries/ChannelPreview";
import { ContentView } from "@/features/deliveries/MessageView";
import { useChannel } from "@/features/deliveries/queries";
import { useWords } from "@/features/deliveries/words";
import { PersonInput } from "@/features/delivery-form/Preview";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { PersonLink } from "@/ui/PersonLink";
import type { Path } from "./canvas/Canvas";
import { StepIcon } from "./canvas/Faces";
import { focusPanel, Panel } from "./canvas/Workspace";
import { ENTRY, edgesOf, type Journey } from "./graph";
import { lookOf, useStepNames } from "./stepNames";
import { useT } from "./texts";

const TYPING_PAUSE_MS = 400;
const ENTRY_PROBLEMS = ["not_in_audience", "not_in_segment", "no_event"] as const;
const CAUSES = ["skipped", "exit", "condition"] as const;
/** The causes for which a step assigns no task and sets no tag. */
const SKIP_REASONS = ["no_consent", "control_group"];

interface Request {
  /** 0: the server chooses a member of the audience. */
  oneid: bigint;
  choices: Record<string, string>;
  /** Absent: the person's own newest event. */
  event?: Record<string, string>;
}

/** The test of a campaign document. */
export function useTrial(json: string) {
  const [request, setRequest] = useState<Request>();
  const [typed] = useDebouncedValue(request?.event, TYPING_PAUSE_MS);
  const query = useRpc(
    CampaignService.method.testCampaign,
    request && { ...request, json, event: request.event && typed },
  );
  const steps = query.data?.steps.map(({ id, edge }) => [id, edge] as const);
  const path: Path | undefined = steps && new Map([[ENTRY, "next"], ...steps]);
  return {
    query,
    path,
    request,
    isOpen: request !== undefined,
    open: () => setRequest(request ?? { oneid: 0n, choices: {} }),
    close: () => setRequest(undefined),
    /** Keeps the person whom the server chose. */
    change: (part: Partial<Request>) =>
      setRequest({ choices: {}, ...request, oneid: query.data?.oneid ?? 0n, ...part }),
  };
}

type Trial = ReturnType<typeof useTrial>;

export function TrialButton({ onClick }: { onClick(): void }) {
  const t = useT();
  if (!useSession().can("lookup")) return null;
  return (
    <Button
      variant="default"
      size="xs"
      leftSection={<FlaskConical size={14} />}
      onClick={() => {
        onClick();
        focusPanel();
      }}
    >
      {t("trial")}
    </Button>
  );
}

function Message({ message }: { message: TestedMessage }) {
  const [t, words, { title, kind }] = [useT(), useWords(), useChannel(message.channel)];
  const { fallback, variant, content, skipReason } = message;
  if (skipReason === "not_needed") return null;
  return (
    <>
      <Text size="xs" c="dimmed">
        {[t(fallback ? "fallback" : "through", { title }), variant].filter(Boolean).join(" · ")}
      </Text>
      <ChannelPreview kind={kind?.name} content={content} sms={message.sms} />
      <Problem
        text={skipReason && t("trial.unsent", { reason: words.name("reason", skipReason) })}
      />
    </>
  );
}

interface Props {
  trial: Trial;
  journey: Journey;
}

function Stop({ tested, trial, journey }: Props & { tested: TestedStep }) {
  const [t, f, names] = [useT(), useFormat(), useStepNames(journey)];
  const words = useWords();
  const { id, task, untilUnixUs } = tested;
  const step = journey.steps.find((each) => each.id === id);
  if (!step) return null;
  const cause = CAUSES.find((each) => each === tested.cause);
  const choose = (name: string) =>
    trial.change({ choices: { ...trial.request?.choices, [id]: name } });
  const choices = edgesOf(step).filter(({ name }) => tested.choices.includes(name));
  return (
    <Group component="li" gap={10} wrap="nowrap" align="flex-start">
      <StepIcon look={lookOf(step)} />
      <Stack gap={6} flex={1} miw={0}>
        <div>
          <Text fw={600} lh="18px">
            {names.full(id)}
          </Text>
          <Text size="xs" c="dimmed">
            {f.time(tested.reachedUnixUs)}
            {untilUnixUs !== undefined && ` → ${f.time(untilUnixUs)}`}
          </Text>
        </div>
        {cause && <Text c="dimmed">{t(`trial.${cause}`)}</Text>}
        {SKIP_REASONS.includes(tested.cause) && (
          <Problem text={t("trial.omitted", { reason: words.name("reason", tested.cause) })} />
        )}
        {choices.length > 0 && (
          <Group gap={6} role="radiogroup" aria-label={names.full(id)}>
            {choices.map((edge) => (
              <Chip
                key={edge.name}
                type="radio"
                size="xs"
                name={`trial ${id}`}
                checked={edge.name === tested.edge}
                onChange={() => choose(edge.name)}
              >
                {names.edge(edge)}
              </Chip>
            ))}
          </Group>
        )}
        {tested.messages.map((message) => (
          <Message key={String(message.fallback)} message={message} />
        ))}
        {task && (
          <>
            <Text size="xs" c="dimmed">
              {task.assignee ? t("trial.assignee", { name: task.assignee }) : t("trial.unassigned")}
            </Text>
            <ContentView content={{ title: task.reason, text: task.text }} rendered />
          </>
        )}
      </Stack>
    </Group>
  );
}

function EventFields({ trial, journey }: Props) {
  const [t, v] = [useT(), useVocabulary()];
  const values = { ...trial.query.data?.event, ...trial.request?.event };
  const table = journey.start.event?.table ?? "";
  return Object.keys(values)
    .sort()
    .map((name) => (
      <TextInput
        key={name}
        label={t("trial.event", { name: columnName(v, table, name) })}
        value={values[name]}
        onChange={({ target }) => trial.change({ event: { ...values, [name]: target.value } })}
      />
    ));
}

export function TrialPanel({ trial, journey }: Props) {
  const t = useT();
  const problem = ENTRY_PROBLEMS.find((each) => each === trial.query.data?.entryProblem);
  return (
    <Panel title={t("trial")} onClose={trial.close}>
      <Text c="dimmed">{t("trial.note")}</Text>
      <PersonInput onFound={(oneid) => trial.change({ oneid, choices: {}, event: undefined })} />
      <EventFields trial={trial} journey={journey} />
      <Loaded query={trial.query} empty={<Text c="dimmed">{t("trial.nobody")}</Text>}>
        {({ oneid, steps }) => (
          <>
            <Text>
              {t.rich("trial.for", { name: <PersonLink oneid={oneid} target="_blank" /> })}
            </Text>
            <Problem text={problem && t(`trial.${problem}`)} />
            <Stack component="ol" m={0} p={0} data-testid="trial">
              {steps.map((tested) => (
                <Stop key={tested.id} {...{ tested, trial, journey }} />
              ))}
            </Stack>
          </>
        )}
      </Loaded>
    </Panel>
  );
}
