// The forms of the steps that send a message or assign a task.

import { Button, Checkbox, Group, Modal, Select, Stack } from "@mantine/core";
import { useState } from "react";
import type { StepMessage, TaskSpec } from "@/features/campaigns/spec";
import { FailedTestNotice } from "@/features/channels/ConnectionProblem";
import { useChannel, useChannelOptions } from "@/features/deliveries/queries";
import type { Message } from "@/features/deliveries/spec";
import { ExpiryInput } from "@/features/delivery-form/ExpiryInput";
import { onChannel } from "@/features/delivery-form/edits";
import { MessageEditor } from "@/features/delivery-form/MessageEditor";
import { Preview } from "@/features/delivery-form/Preview";
import { PurposeInput } from "@/features/delivery-form/PurposeInput";
import { SpanInput } from "@/features/delivery-form/SpanInput";
import { TagInput } from "@/features/delivery-form/TagInput";
import { TemplateInput } from "@/features/delivery-form/TemplateInput";
import { channelsFor } from "../edits";
import { useT } from "../texts";
import type { FormProps } from "./props";

function MessageForm<M extends Message>({
  value,
  onChange,
  journey,
  checked,
  toStaff,
}: FormProps<M> & { toStaff: boolean }) {
  const t = useT();
  const [previewing, setPreviewing] = useState(false);
  const { channel } = useChannel(value.channel);
  const options = channelsFor(useChannelOptions(), toStaff);
  const audience =
    journey.audience ?? (journey.start.enters ? `segment('${journey.start.enters}')` : "TRUE");
  return (
    <>
      <Group gap="xs" wrap="nowrap" align="flex-end">
        <Select
          flex={1}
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
      <MessageEditor
        value={value}
        onChange={onChange}
        layer={journey.layer}
        checked={checked}
        isAlert={toStaff}
      />
      <ExpiryInput value={value.expires} onChange={(expires) => onChange({ ...value, expires })} />
      {previewing && (
        <Modal opened onClose={() => setPreviewing(false)} title={t("preview")}>
          <Preview spec={{ ...value, audience, layer: journey.layer }} />
        </Modal>
      )}
    </>
  );
}

export function SendForm(props: FormProps<StepMessage> & { toStaff: boolean }) {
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
        <Stack gap="sm" role="group" aria-label={t("fallback")}>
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

export function TaskForm({ value, onChange, checked }: FormProps<TaskSpec>) {
  const t = useT();
  const set = (part: Partial<TaskSpec>) => onChange({ ...value, ...part });
  return (
    <>
      <TagInput
        label={t("task.assignee")}
        description={t("task.assigneeNote")}
        withAsterisk
        kinds={["category", "text"]}
        error={checked && !value.assignee && t("required")}
        value={value.assignee}
        onChange={(assignee = "") => set({ assignee })}
      />
      <Checkbox
        label={t("task.forStore")}
        description={t("task.forStoreNote")}
        checked={value.for_store ?? false}
        onChange={({ target }) => set({ for_store: target.checked || undefined })}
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
      <PurposeInput of="task" value={value.purpose} onChange={(purpose) => set({ purpose })} />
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
