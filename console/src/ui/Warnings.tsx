// The warnings of a response. Some come with what resolves them.
import { TriangleAlert } from "lucide-react";
import { lazy, Suspense } from "react";
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import type { ListQualityResponse } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import { useWarningTexts, type WithWarnings } from "@/i18n/errors";
import classes from "./ui.module.css";

const EventNotice = lazy(() => import("@/features/business-events/EventNotice"));
const UnboundColumn = lazy(() => import("@/features/consent-columns/UnboundColumn"));
const ProblemNotice = lazy(() => import("@/features/table-problems/ProblemNotice"));

export const hasActions = (detail: Diagnostic | undefined) =>
  detail?.id === "unclassified_status" || detail?.id === "event_unconfirmed";

/** A warning that can be resolved here has display names and buttons instead of the server's text. */
export function Warning({ text, detail }: { text: string; detail: Diagnostic | undefined }) {
  if (detail?.id === "consent_undecided") {
    const { table = "", column = "" } = detail.arguments;
    return (
      <Suspense fallback={text}>
        <UnboundColumn table={table} column={column} />
      </Suspense>
    );
  }
  if (detail?.id === "table_problem") {
    return (
      <Suspense fallback={text}>
        <ProblemNotice detail={detail} />
      </Suspense>
    );
  }
  if (!detail || !(hasActions(detail) || detail.id === "event_shared_orders")) return text;
  return (
    <Suspense fallback={text}>
      <EventNotice detail={detail} />
    </Suspense>
  );
}

/** A table's quality report has its problems beside its warnings. */
const isQuality = (of: WithWarnings): of is ListQualityResponse =>
  "$typeName" in of && of.$typeName === "tagma.ingest.v1.ListQualityResponse";

export function Warnings({ of }: { of: WithWarnings | undefined }) {
  const warningTexts = useWarningTexts();
  const problems = of && isQuality(of) ? of.problems : [];
  const problemDetails = problems.map(({ detail }) => detail);
  const messages = problems.map(({ message }) => message);
  const texts = [
    ...warningTexts({ warnings: messages, warningDetails: problemDetails }),
    ...warningTexts(of),
  ];
  const all = [...problemDetails, ...(of?.warningDetails ?? [])];
  const details = new Map(texts.map((text, index) => [text, all[index]]));
  if (texts.length === 0) return null;
  return (
    <div role="status" className={classes.notice} data-warning>
      <TriangleAlert size={16} />
      <div className={classes.noticeText}>
        {[...details].map(([text, detail]) => (
          <div key={text}>
            <Warning text={text} detail={detail} />
          </div>
        ))}
      </div>
    </div>
  );
}
