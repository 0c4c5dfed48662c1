// The server's summary of a send, a sync or a campaign that is about to start.
import { Group, Stack, Text } from "@mantine/core";
import { Check, Minus, TriangleAlert } from "lucide-react";
import type {
  CheckLaunchResponse,
  LaunchCheck,
  LaunchLine,
} from "@/api/gen/tagma/delivery/v1/launch_service_pb";
import { ConsentNotice } from "@/features/consent-columns/ConsentNotice";
import { useMessageText } from "@/i18n/errors";
import { Warnings } from "@/ui/Warnings";
import { ActionPlan } from "./ActionPlan";
import { Problem } from "./Badges";
import { useT } from "./texts";

const TOPICS = ["audience", "tags", "sources", "consent", "goal", "coupons", "variables"] as const;
const ICONS = { passed: Check, warns: TriangleAlert, unset: Minus };

export function LaunchLines({ lines }: { lines: readonly LaunchLine[] }) {
  const textOf = useMessageText();
  return lines.map(({ text, detail }) => (
    <Text key={text} size="sm" c="dimmed" style={{ overflowWrap: "anywhere" }}>
      {textOf(text, detail)}
    </Text>
  ));
}

/** What stops a launch. An undecided consent column can be decided here. */
export function LaunchErrors({ errors }: Pick<CheckLaunchResponse, "errors">) {
  const textOf = useMessageText();
  if (errors.length === 0) return null;
  return (
    <>
      {errors.map(({ text, detail }) => (
        <Problem key={text} text={textOf(text, detail)} />
      ))}
      <ConsentNotice />
    </>
  );
}

function TopicCheck({ topic, check }: { topic: (typeof TOPICS)[number]; check: LaunchCheck }) {
  const t = useT();
  const state = check.warnings.length > 0 ? "warns" : check.unset ? "unset" : "passed";
  const Icon = ICONS[state];
  return (
    <Stack gap={4}>
      <Group gap={6} c={state === "passed" ? "dimmed" : undefined}>
        <Icon size={14} role="img" aria-label={t(`check.${state}`)} />
        <Text size="sm">
          {t(`check.${topic}`)}
          {check.unset && ` · ${t("check.unset")}`}
        </Text>
      </Group>
      <Warnings of={check} />
    </Stack>
  );
}

interface Props {
  summary: CheckLaunchResponse;
  /** The expression of a single send or sync, whose people can then be opened. */
  audience?: string;
}

export function LaunchSummary({ summary, audience }: Props) {
  const t = useT();
  const textOf = useMessageText();
  const { actions, checks, errors, facts, strict } = summary;
  return (
    <Stack>
      <LaunchErrors errors={errors} />
      <LaunchLines lines={facts} />
      {actions.map(({ title, plan, facts }) => (
        <Stack key={title?.text} gap="xs">
          <Text fw={600}>{title && asHeading(textOf(title.text, title.detail))}</Text>
          <LaunchLines lines={facts} />
          {plan && <ActionPlan plan={plan} audience={audience} />}
        </Stack>
      ))}
      {actions.length > 0 && (
        <Text size="xs" c="dimmed">
          {t("plan.note")}
        </Text>
      )}
      <Stack gap={6} role="group" aria-label={t("check")}>
        {TOPICS.map((topic) => {
          const check = checks.find((each) => each.topic === topic);
          return check && <TopicCheck key={topic} topic={topic} check={check} />;
        })}
        {strict && checks.some((each) => each.warnings.length > 0) && (
          <Text size="sm" fw={600}>
            {t("check.strict")}
          </Text>
        )}
      </Stack>
    </Stack>
  );
}

/** The server words a title for the terminal. */
function asHeading(text: string) {
  return text.charAt(0).toUpperCase() + text.slice(1).replace(/`([^`]*)`/g, "“$1”");
}
