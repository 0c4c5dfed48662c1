// Shows what a change of definitions would do, and applies it on request.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Button, Group, Modal, Stack } from "@mantine/core";
import { keepPreviousData } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { problemOf, useRpc, useWrite } from "@/api";
import {
  type ApplyResponse,
  CatalogService,
  type PlanRequestSchema,
} from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { useCommon } from "@/i18n";
import { approvalRules, ChangeError } from "./ChangeError";
import { Loaded } from "./Loaded";
import { PlanSummary } from "./PlanSummary";
import { useFocusRestore } from "./useFocusRestore";

type PlanInput = MessageInitShape<typeof PlanRequestSchema>;

interface Props {
  /** The dialog is open while this is set. */
  request: PlanInput | undefined;
  title: ReactNode;
  confirmLabel?: string;
  /** The draft that a request for approval replaces. */
  draftId?: bigint;
  onClose(): void;
  onApplied(response: ApplyResponse): void;
  children?: ReactNode;
}

const EXAMPLE_PEOPLE = 3;

function Review({
  request,
  confirmLabel,
  draftId,
  onClose,
  onApplied,
  children,
}: Props & { request: PlanInput }) {
  const common = useCommon();
  const apply = useWrite(CatalogService.method.apply);
  // Once applied, the same request is stale and must not be planned again.
  const input =
    apply.isPending || apply.isSuccess
      ? undefined
      : Object.assign({ sample: EXAMPLE_PEOPLE }, request);
  const plan = useRpc(CatalogService.method.plan, input, {
    gcTime: 0,
    placeholderData: keepPreviousData,
  });
  useFocusRestore(true);
  const { files, segments, edits, keepIdentifierTypes, prune } = request;
  async function confirm() {
    // An edit carries its own revision, so changes to other definitions do not matter to it.
    const plannedDefinitionsIndex = edits?.length ? undefined : plan.data?.definitionsIndex;
    const response = await apply
      .mutateAsync({ files, segments, edits, keepIdentifierTypes, prune, plannedDefinitionsIndex })
      .catch(() => undefined);
    if (response) onApplied(response);
  }
  const replanned =
    plan.error && apply.error && problemOf(plan.error).kind === problemOf(apply.error).kind;
  return (
    <Stack>
      {children}
      <Loaded query={plan} height={96}>
        {(response) => <PlanSummary plan={response} />}
      </Loaded>
      {!replanned && (
        <ChangeError error={apply.error} proposal={{ id: draftId, files, edits, prune }} />
      )}
      <Group gap="xs" justify="flex-end">
        <Button variant="default" onClick={onClose}>
          {common("cancel")}
        </Button>
        <Button
          disabled={
            Boolean(approvalRules(apply.error)) ||
            (!apply.isPending && (!plan.isSuccess || plan.isPlaceholderData))
          }
          loading={apply.isPending}
          onClick={confirm}
        >
          {confirmLabel ?? common("apply")}
        </Button>
      </Group>
    </Stack>
  );
}

export function PlanDialog(props: Props) {
  const { request, title, onClose } = props;
  if (!request) return null;
  return (
    <Modal opened onClose={onClose} title={title} size={640}>
      <Review {...props} request={request} />
    </Modal>
  );
}
