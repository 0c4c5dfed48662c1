// Asks before an action, and stays open with the error if the action fails.
import { Button, Group, Modal, Stack } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useCommon } from "@/i18n";
import { approvalRules, ChangeError, type Proposal } from "./ChangeError";

interface Props {
  opened: boolean;
  onClose(): void;
  title: ReactNode;
  confirmLabel?: string;
  danger?: boolean;
  disabled?: boolean;
  /** The dialog closes when this resolves. */
  onConfirm(): unknown;
  /** What to request if the action needs approval. */
  proposal?: Proposal;
  /** The input of a form. An error is shown only for the input that caused it. */
  input?: string;
  children?: ReactNode;
}

export function ConfirmDialog({
  opened,
  onClose,
  title,
  confirmLabel,
  danger,
  disabled,
  onConfirm,
  proposal,
  input,
  children,
}: Props) {
  const common = useCommon();
  const action = useMutation({ mutationFn: async (_input?: string) => await onConfirm() });
  const error = action.variables === input ? action.error : null;
  function close() {
    action.reset();
    onClose();
  }
  return (
    <Modal opened={opened} onClose={close} title={title}>
      <Stack>
        {children && <div>{children}</div>}
        <ChangeError error={error} proposal={proposal} />
        <Group gap="xs" justify="flex-end">
          <Button variant="default" onClick={close}>
            {common("cancel")}
          </Button>
          <Button
            color={danger ? "red" : undefined}
            disabled={disabled || Boolean(approvalRules(error))}
            loading={action.isPending}
            onClick={() => action.mutate(input, { onSuccess: close })}
          >
            {confirmLabel ?? common("confirm")}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
