// What an upload means for business events: new statuses, a proposed purchase or a catalogue.
import { useState } from "react";
import { useRpc } from "@/api";
import { readsTable, usePurchase } from "@/api/businessEvents";
import { BusinessEventService } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import { QualityService } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import type { UploadReport } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useSession } from "@/api/session";
import { useFragment } from "@/app/navigation";
import type { WithWarnings } from "@/i18n/errors";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { hasActions, Warnings } from "@/ui/Warnings";
import { Proposal } from "./Proposal";

function without(
  { warnings, warningDetails = [] }: WithWarnings = { warnings: [] },
  isShownElsewhere: (detail: Diagnostic | undefined) => boolean,
) {
  const isKept = (_: unknown, index: number) => !isShownElsewhere(warningDetails[index]);
  return { warnings: warnings.filter(isKept), warningDetails: warningDetails.filter(isKept) };
}

export function LoadReview({ report: { table, load, logIndex } }: { report: UploadReport }) {
  const { can } = useSession();
  const { purchase } = usePurchase();
  const review = useRpc(BusinessEventService.method.reviewLoad, {
    table,
    loads: [load],
    atLeast: logIndex,
  });
  const [rejected, setRejected] = useFragment("rejected");
  const isUnconfirmed = purchase && !purchase.confirmed && readsTable(purchase, table);
  const concepts = review.data?.proposedConcepts.length ? "concepts" : "";
  const proposed = isUnconfirmed ? "orders" : review.data?.proposedRole || concepts;
  // The server proposes nothing once the table is in use, but the outcome stays on the page.
  const [role, setRole] = useState("");
  if (proposed && !role) setRole(proposed);
  const proposes = role && !rejected && can("define");
  const listed = useRpc(QualityService.method.listQuality, { table }).data?.problems ?? [];
  // The report shows the problems that were known before the review. The proposal shows what is
  // unconfirmed or unclassified.
  const isShownElsewhere = (detail: Diagnostic | undefined) =>
    listed.some(({ id }) => id === detail?.arguments.problem) ||
    Boolean(proposes && isUnconfirmed && hasActions(detail));
  return (
    <>
      <ErrorNotice error={review.error} onRetry={review.refetch} />
      <Warnings of={without(review.data, isShownElsewhere)} />
      {proposes && (
        <Proposal
          loaded={{ table, role, onReject: () => setRejected("true") }}
          hints={role === "concepts" ? { tables: [], conceptTables: [table] } : undefined}
        />
      )}
    </>
  );
}
