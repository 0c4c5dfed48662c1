// A condition on people that a document holds as text: shown in words, and edited as cards.
import { Button, Group, Input, Modal, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { useLoad } from "@/api";
import { textOf, treeOf } from "@/api/people";
import {
  ConditionEditor,
  type Group as Conditions,
  ExpressionWords,
  emptyGroup,
  fromExpression,
  hasConditions,
  isComplete,
  toExpression,
} from "@/conditions";
import { useCommon } from "@/i18n";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { useFocusRestore } from "@/ui/useFocusRestore";
import { useT } from "./texts";

interface DialogProps {
  title: string;
  complete: boolean;
  onApply(): Promise<void>;
  onClose(): void;
  children: ReactNode;
}

/** Escape closes a list inside the dialog, and must not discard the conditions too. */
export function ConditionDialog({ title, complete, onApply, onClose, children }: DialogProps) {
  const common = useCommon();
  const apply = useMutation({ mutationFn: onApply, onSuccess: onClose });
  useFocusRestore(true);
  return (
    <Modal
      opened
      onClose={onClose}
      title={title}
      size={760}
      closeOnEscape={false}
      closeOnClickOutside={false}
    >
      <Stack>
        {children}
        <ErrorNotice error={apply.error} />
        <Group gap="xs" justify="flex-end">
          <Button variant="default" onClick={onClose}>
            {common("cancel")}
          </Button>
          <Button disabled={!complete} loading={apply.isPending} onClick={() => apply.mutate()}>
            {common("apply")}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}

interface Props {
  label: string;
  description?: string;
  /** Says what it means to have no condition. */
  placeholder: string;
  error?: string | false;
  value: string | undefined;
  onChange(expression: string | undefined): void;
}

function Editor({ label, value, onChange, onClose }: Props & { onClose(): void }) {
  const parsed = useLoad(["conditions of", value], async () =>
    value ? fromExpression(await treeOf({ expr: value })) : emptyGroup(),
  );
  const [edited, setEdited] = useState<Conditions>();
  async function apply() {
    if (edited)
      onChange(hasConditions(edited) ? await textOf({ tree: toExpression(edited) }) : undefined);
  }
  return (
    <ConditionDialog
      title={label}
      complete={!edited || isComplete(edited)}
      onApply={apply}
      onClose={onClose}
    >
      <Loaded query={parsed} height={96}>
        {(group) => <ConditionEditor value={edited ?? group} onChange={setEdited} />}
      </Loaded>
    </ConditionDialog>
  );
}

export function ExpressionInput(props: Props) {
  const { label, description, placeholder, error, value } = props;
  const [t, common] = [useT(), useCommon()];
  const [editing, setEditing] = useState(false);
  return (
    <Input.Wrapper label={label} description={description} error={error} labelElement="div">
      <Group gap="xs" wrap="nowrap" align="baseline">
        {value ? <ExpressionWords text={value} /> : <Text c="dimmed">{placeholder}</Text>}
        <Button
          variant="subtle"
          size="compact-sm"
          flex="none"
          aria-label={t("editField", { label })}
          onClick={() => setEditing(true)}
        >
          {common("edit")}
        </Button>
      </Group>
      {editing && <Editor {...props} onClose={() => setEditing(false)} />}
    </Input.Wrapper>
  );
}
