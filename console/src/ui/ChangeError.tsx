// The error of a change. If the change only needs approval, offers to request it instead.
import { lazy, Suspense } from "react";
import { problemOf } from "@/api";
import type { Proposal } from "@/features/changes/RequestApproval";
import { ErrorNotice } from "./ErrorNotice";

export type { Proposal };

const RequestApproval = lazy(() => import("@/features/changes/RequestApproval"));

/** The policy rules that require approval, if that is why a change failed. */
export function approvalRules(error: unknown): string | undefined {
  const diagnostic = problemOf(error).detail?.diagnostic;
  return diagnostic?.id === "approval_required" ? diagnostic.arguments.rules : undefined;
}

export function ChangeError({ error, proposal }: { error: unknown; proposal?: Proposal }) {
  const rules = approvalRules(error);
  if (!rules || !proposal) return <ErrorNotice error={error} />;
  return (
    <Suspense>
      <RequestApproval rules={rules} proposal={proposal} />
    </Suspense>
  );
}
