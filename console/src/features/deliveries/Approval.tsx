// The approval of a large send or campaign: what waits, and the dialogs of its reviewer.
import { Alert, Button, Group, NumberInput, Stack, Text, Textarea } from "@mantine/core";
import { useState } from "react";
import { write } from "@/api";
import type { Approval } from "@/api/gen/tagma/delivery/v1/approval_pb";
import { type Campaign, CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { type Delivery, DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { withHeadroom } from "./status";
import { useT } from "./texts";

type Action = "approve" | "reject";

interface Props {
  approval: Approval;
  of: "send" | "campaign";
  /** Whether the number of people can still grow, so that the reviewer chooses a maximum. */
  canGrow: boolean;
  onReview(action: Action, review: { people: bigint; contentId: string; note: string }): unknown;
}

function ReviewDialog(props: Props & { action: Action; onClose(): void }) {
  const { action, of, canGrow, onReview, onClose } = props;
  const [t, f] = [useT(), useFormat()];
  // The decision is on the request as it was when the dialog opened.
  const [{ people: count, contentId }] = useState(props.approval);
  const [maximum, setMaximum] = useState(Number(canGrow ? withHeadroom(count) : count));
  const [note, setNote] = useState("");
  const approves = action === "approve";
  const isTooLow = approves && maximum < count;
  const people = approves ? BigInt(Math.max(1, maximum)) : 0n;
  return (
    <ConfirmDialog
      opened
      danger={!approves}
      title={t(`approval.${action}`)}
      confirmLabel={t(`approval.${action}`)}
      disabled={isTooLow}
      onClose={onClose}
      onConfirm={() => onReview(action, { people, contentId, note })}
    >
      <Stack>
        <Text>{t(`approval.${action}.${of}`, { people: f.number(count) })}</Text>
        {approves && canGrow && (
          <NumberInput
            hideControls
            allowDecimal={false}
            allowNegative={false}
            label={t(`approval.maximum.${of}`)}
            description={t("approval.maximum.note")}
            error={isTooLow && t("approval.maximum.low", { people: f.number(count) })}
            value={maximum || ""}
            onChange={(value) => setMaximum(Number(value))}
          />
        )}
        <Textarea
          label={t("approval.note")}
          maxLength={300}
          value={note}
          onChange={({ target }) => setNote(target.value)}
        />
      </Stack>
    </ConfirmDialog>
  );
}

function ApprovalNotice(props: Props) {
  const [t, f] = [useT(), useFormat()];
  const [asked, setAsked] = useState<Action>();
  const { state, cause, requester, reviewer, note, canReview, ...approval } = props.approval;
  const [people, time] = [f.number(approval.people), f.time(approval.reviewedUnixUs)];
  const decision = [
    t(state === "approved" ? "approval.approvedBy" : "approval.rejectedBy", {
      reviewer,
      time,
      people,
    }),
    note && t("approval.noted", { note }),
  ].join(" ");
  if (state === "approved")
    return (
      <Text size="xs" c="dimmed" data-testid="approval">
        {decision}
      </Text>
    );
  const isPending = state === "pending";
  const waiting = cause === "edit" ? "edit" : props.of;
  return (
    <Alert
      role="status"
      data-testid="approval"
      color={isPending ? "yellow" : "red"}
      title={t(isPending ? "state.awaiting_approval" : "approval.rejected")}
    >
      <Group justify="space-between" align="flex-end">
        <Stack gap={4} flex="1 1 320px">
          {!isPending && <Text>{decision}</Text>}
          {(isPending || props.of === "campaign") && (
            <Text>{t(`approval.waits.${waiting}`, { people, requester })}</Text>
          )}
          {isPending && cause === "growth" && <Text>{t("approval.growth")}</Text>}
          {isPending && cause === "redefinition" && <Text>{t("approval.redefinition")}</Text>}
          {isPending && !canReview && <Text>{t("approval.who")}</Text>}
        </Stack>
        {canReview && (
          <Group gap="xs">
            {isPending && (
              <Button variant="default" onClick={() => setAsked("reject")}>
                {t("approval.reject")}
              </Button>
            )}
            <Button onClick={() => setAsked("approve")}>{t("approval.approve")}</Button>
          </Group>
        )}
      </Group>
      {asked && <ReviewDialog {...props} action={asked} onClose={() => setAsked(undefined)} />}
    </Alert>
  );
}

export function DeliveryApproval({ delivery: { id, approval, audience } }: { delivery: Delivery }) {
  if (!approval) return null;
  return (
    <ApprovalNotice
      of="send"
      approval={approval}
      canGrow={audience === 0n}
      onReview={(action, review) =>
        write(DeliveryService.method.controlDelivery, { id, action, review })
      }
    />
  );
}

export function CampaignApproval({ campaign: { name, approval } }: { campaign: Campaign }) {
  if (!approval) return null;
  return (
    <ApprovalNotice
      of="campaign"
      approval={approval}
      canGrow
      onReview={(action, review) =>
        write(CampaignService.method.controlCampaign, { name, action, review })
      }
    />
  );
}
