// What the cards of the entry and of each kind of step say.
import { Text } from "@mantine/core";
import {
  BellRing,
  CalendarClock,
  ClipboardCheck,
  Funnel,
  Hourglass,
  type LucideIcon,
  MousePointerClick,
  Radar,
  Send,
  Shuffle,
  Split,
  Tag,
  Zap,
} from "lucide-react";
import type { ReactNode } from "react";
import { ExpressionWords } from "@/conditions";
import { Template } from "@/features/deliveries/MessageView";
import type { Journey, LinkedStep } from "../graph";
import { StepSummary } from "../StepSummary";
import type { Step } from "../spec";
import { type Look, lookOf, useStepNames } from "../stepNames";
import { useT } from "../texts";
import { StartWords } from "../Words";
import classes from "./Canvas.module.css";

const [ACTION, WAIT, DECISION] = ["var(--series-1)", "var(--series-3)", "var(--series-2)"];

const ICONS: Record<Look | "entry", [LucideIcon, string]> = {
  entry: [Zap, "var(--series-4)"],
  send: [Send, ACTION],
  task: [ClipboardCheck, ACTION],
  alert: [BellRing, ACTION],
  set_tag: [Tag, ACTION],
  wait: [Hourglass, WAIT],
  wait_for: [Radar, WAIT],
  click: [MousePointerClick, WAIT],
  wait_until: [CalendarClock, WAIT],
  branch: [Split, DECISION],
  split: [Shuffle, DECISION],
  condition: [Funnel, DECISION],
};

export function StepIcon({ look }: { look: Look | "entry" }) {
  const [Icon, color] = ICONS[look];
  // Journeys run downwards.
  const rotate = look === "branch" ? "180deg" : undefined;
  return (
    <span className={classes.icon} style={{ color }}>
      <Icon size={18} style={{ rotate }} />
    </span>
  );
}

interface FaceProps {
  look: Look | "entry";
  title: string;
  number?: number;
  summary: ReactNode;
  excerpt?: ReactNode;
}

function Face({ look, title, number, summary, excerpt }: FaceProps) {
  return (
    <>
      <StepIcon look={look} />
      <Text span fw={600} lh="20px" truncate>
        {title}
      </Text>
      <Text span size="xs" c="dimmed" lh="20px">
        {number}
      </Text>
      <Text span className={classes.summary} lineClamp={3}>
        {summary}
      </Text>
      {excerpt && (
        <span className={classes.excerpt}>
          <Text span inherit lineClamp={2}>
            {excerpt}
          </Text>
        </span>
      )}
    </>
  );
}

export function EntryFace({ journey: { start, audience } }: { journey: Journey }) {
  return (
    <Face
      look="entry"
      title={useT()("start")}
      summary={<StartWords start={start} />}
      excerpt={audience && <ExpressionWords text={audience} />}
    />
  );
}

/** The first words of a message, of its first variant, or of a task. */
function excerptOf({ send, alert, task }: Step): string | undefined {
  const message = send ?? alert;
  const { subject, title, text, ...others } = {
    ...message?.content,
    ...message?.variants?.[0]?.content,
  };
  const texts = [task?.reason, subject, title, text, ...Object.values(others)];
  return texts.find((each): each is string => typeof each === "string" && each.trim() !== "");
}

export function StepFace({ step, journey }: { step: LinkedStep; journey: Journey }) {
  const [t, names, excerpt] = [useT(), useStepNames(journey), excerptOf(step)];
  return (
    <Face
      look={lookOf(step)}
      title={names.title(step.id)}
      number={names.number(step.id)}
      summary={
        <>
          <StepSummary step={step} journey={journey} />
          {step.if && (
            <span style={{ display: "block" }}>
              {t.rich("onlyIf", { condition: <ExpressionWords text={step.if} /> })}
            </span>
          )}
        </>
      }
      excerpt={excerpt && <Template text={excerpt} />}
    />
  );
}
