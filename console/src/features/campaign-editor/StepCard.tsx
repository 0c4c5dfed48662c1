// The form of one step.
import {
  ActionIcon,
  Button,
  Checkbox,
  Group,
  Modal,
  Paper,
  Select,
  Stack,
  Text,
} from "@mantine/core";
import { ArrowDown, ArrowUp, Trash2 } from "lucide-react";
import { useState } from "react";
import {
  type CampaignSpec,
  type Step,
  type StepMessage,
  stepKind,
  type TaskSpec,
} from "@/features/campaigns/spec";
import { useT as useCampaignT } from "@/features/campaigns/texts";
import { FailedTestNotice } from "@/features/channels/ConnectionProblem";
import { useChannel, useChannelOptions } from "@/features/deliveries/queries";
import type { Message } from "@/features/deliveries/spec";
import { ExpressionInput } from "@/features/delivery-form/ExpressionInput";
import { onChannel } from "@/features/delivery-form/edits";
import { MessageEditor } from "@/features/delivery-form/MessageEditor";
import { Preview } from "@/features/delivery-form/Preview";
import { SpanInput } from "@/features/delivery-form/SpanInput";
import { TagInput } from "@/features/delivery-form/TagInput";
import { TemplateInput } from "@/features/delivery-form/TemplateInput";
import { useT } from "./texts";

interface FormProps<V> {
  value: V;
  onChange(value: V): void;
  spec: CampaignSpec;
  checked: boolean;
}

function MessageForm<M extends Message>({
  value,
  onChange,
  spec,
  checked,
  toStaff,
}: FormProps<M> & { toStaff: boolean }) {
  const t = useT();
  const [previewing, setPreviewing] = useState(false);
  const { channel } = useChannel(value.channel);
  // An alert can also go to a webhook, but never to a customer's own address.
  const options = useChannelOptions().filter(
    ({ mode, kind }) =>
      mode === "send" &&
      (toStaff
        ? ["staff", "any"].includes(kind?.addressType ?? "")
        : kind?.addressType !== "staff"),
  );
  const audience =
    spec.audience ?? (spec.start.enters ? `segment('${spec.start.enters}')` : "TRUE");
  return (
    <>
      <Group justify="space-between" align="flex-end">
        <Select
          w={320}
          label={t("channel")}
          withAsterisk
          allowDeselect={false}
          nothingFoundMessage={t("channel.none")}
          error={checked && !value.channel && t("required")}
          data={options.map(({ value, label }) => ({ value, label }))}
          value={value.channel || null}
          onChange={(name) =>
            onChange(
              onChannel(
                value,
                name ?? "",
                options.find((each) => each.value === name)?.kind?.content ?? [],
              ),
            )
          }
        />
        {value.channel && (
          <Button variant="subtle" onClick={() => setPreviewing(true)}>
            {t("preview")}
          </Button>
        )}
      </Group>
      <FailedTestNotice channel={channel} />
      <MessageEditor value={value} onChange={onChange} layer={spec.layer} checked={checked} />
      {previewing && (
        <Modal opened onClose={() => setPreviewing(false)} title={t("preview")}>
          <Preview spec={{ ...value, audience, layer: spec.layer }} />
        </Modal>
      )}
    </>
  );
}

function SendForm(props: FormProps<StepMessage> & { toStaff: boolean }) {
  const t = useT();
  const { value, onChange } = props;
  return (
    <>
      <MessageForm {...props} />
      <Checkbox
        label={t("fallback")}
        checked={value.fallback !== undefined}
        onChange={({ target }) =>
          onChange({ ...value, fallback: target.checked ? { channel: "" } : undefined })
        }
      />
      {value.fallback && (
        <Stack gap="sm" ml={32} role="group" aria-label={t("fallback")}>
          <MessageForm<Message>
            {...props}
            value={value.fallback}
            onChange={(fallback) => onChange({ ...value, fallback })}
          />
        </Stack>
      )}
    </>
  );
}

function TaskForm({ value, onChange, checked }: FormProps<TaskSpec>) {
  const t = useT();
  const set = (part: Partial<TaskSpec>) => onChange({ ...value, ...part });
  return (
    <>
      <TagInput
        label={t("task.assignee")}
        description={t("task.assigneeNote")}
        styles={{ wrapper: { maxWidth: 320 } }}
        withAsterisk
        kinds={["category", "text"]}
        error={checked && !value.assignee && t("required")}
        value={value.assignee}
        onChange={(assignee = "") => set({ assignee })}
      />
      <TemplateInput
        label={t("task.reason")}
        withAsterisk
        error={checked && !value.reason.trim() && t("required")}
        value={value.reason}
        onChange={(reason) => set({ reason })}
      />
      <TemplateInput
        label={t("task.text")}
        minRows={2}
        value={value.text ?? ""}
        onChange={(text) => set({ text })}
      />
      <Checkbox
        label={t("task.hasDue")}
        checked={value.due !== undefined}
        onChange={({ target }) => set({ due: target.checked ? "2d" : undefined })}
      />
      {value.due !== undefined && (
        <Group ml={32}>
          <SpanInput label={t("task.due")} value={value.due} onChange={(due) => set({ due })} />
        </Group>
      )}
    </>
  );
}

interface Props extends FormProps<Step> {
  index: number;
  onMove(to: number): void;
  onRemove(): void;
}

export function StepCard({ value: step, onChange, index, onMove, onRemove, ...shared }: Props) {
  const [t, names] = [useT(), useCampaignT()];
  const set = (part: Step) => onChange({ ...step, ...part });
  const title = t("step", { number: index + 1 });
  return (
    <Paper withBorder p="md" pt="xs" role="group" aria-label={title}>
      <Stack gap="sm">
        <Group gap={4}>
          <Text c="dimmed">{title}</Text>
          <Text fw={600} flex={1} ml={4}>
            {names(`step.${stepKind(step)}`)}
          </Text>
          {index > 0 && (
            <ActionIcon
              aria-label={t("step.up")}
              title={t("step.up")}
              onClick={() => onMove(index - 1)}
            >
              <ArrowUp size={16} />
            </ActionIcon>
          )}
          {index + 1 < shared.spec.steps.length && (
            <ActionIcon
              aria-label={t("step.down")}
              title={t("step.down")}
              onClick={() => onMove(index + 1)}
            >
              <ArrowDown size={16} />
            </ActionIcon>
          )}
          <ActionIcon aria-label={t("step.remove")} title={t("step.remove")} onClick={onRemove}>
            <Trash2 size={16} />
          </ActionIcon>
        </Group>
        {step.send && (
          <SendForm
            {...shared}
            toStaff={false}
            value={step.send}
            onChange={(send) => set({ send })}
          />
        )}
        {step.alert && (
          <SendForm {...shared} toStaff value={step.alert} onChange={(alert) => set({ alert })} />
        )}
        {step.task && <TaskForm {...shared} value={step.task} onChange={(task) => set({ task })} />}
        {step.wait !== undefined && (
          <SpanInput label={t("wait")} value={step.wait} onChange={(wait) => set({ wait })} />
        )}
        {step.condition === undefined ? (
          <ExpressionInput
            label={t("if")}
            placeholder={t("if.none")}
            value={step.if}
            onChange={(expression) => set({ if: expression })}
          />
        ) : (
          <ExpressionInput
            label={t("condition")}
            description={t("condition.note")}
            placeholder={t("notSet")}
            error={shared.checked && !step.condition && t("required")}
            value={step.condition}
            onChange={(condition = "") => set({ condition })}
          />
        )}
      </Stack>
    </Paper>
  );
}
