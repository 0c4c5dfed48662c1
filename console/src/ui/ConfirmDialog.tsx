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
  children,
}: Props) {
  const common = useCommon();
  const action = useMutation({ mutationFn: async () => await onConfirm() });
  function close() {
    action.reset();
    onClose();
  }
  return (
    <Modal opened={opened} onClose={close} title={title}>
      <Stack>
        {children && <div>{children}</div>}
        <ChangeError error={action.error} proposal={proposal} />
        <Group gap="xs" justify="flex-end">
          <Button variant="default" onClick={close}>
            {common("cancel")}
          </Button>
          <Button
            color={danger ? "red" : undefined}
            disabled={disabled || Boolean(approvalRules(action.error))}
            loading={action.isPending}
            onClick={() => action.mutate(undefined, { onSuccess: close })}
          >
            {confirmLabel ?? common("confirm")}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
