import { expect, test } from "vitest";
import type { CampaignSpec } from "@/features/campaigns/spec";
import { withDefaultHoldout } from "./holdout";

const send = { send: { channel: "sms" } };
const alert = { alert: { channel: "staff" } };
const task = { task: { assignee: "doctor", reason: "Call" } };

const holdoutWith = (steps: CampaignSpec["steps"], holdout = 10) =>
  withDefaultHoldout({ holdout, steps: [] }, { holdout, steps }).holdout;

test("only marketing keeps the default hold-out", () => {
  expect(holdoutWith([send, task])).toBe(10);
  expect(holdoutWith([send, alert, task])).toBe(10);
  expect(holdoutWith([alert, task])).toBeUndefined();
  expect(holdoutWith([{ task: { ...task.task, purpose: "service" } }])).toBeUndefined();
  expect(holdoutWith([{ send: { channel: "sms", service: true } }])).toBeUndefined();
});

test("a hold-out that the user has chosen stays", () => {
  expect(holdoutWith([alert, task], 20)).toBe(20);
  const steps = [alert, task];
  expect(withDefaultHoldout({ steps }, { holdout: 10, steps }).holdout).toBe(10);
});
