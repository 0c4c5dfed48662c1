// The buttons that open the save dialog, or point to the condition that prevents saving.
import { Button } from "@mantine/core";
import { useState } from "react";
import type { People } from "@/api/people";
import { useSession } from "@/api/session";
import { hasConditions, toExpression } from "@/conditions";
import { useResults } from "@/conditions/context";
import { reveal } from "@/conditions/focus";
import { incompleteIds } from "@/conditions/model/gaps";
import { ownTree } from "@/conditions/model/toTree";
import { allNodes } from "@/conditions/model/walk";
import { useFormat } from "@/i18n/format";
import { notifyError } from "@/ui/notify";
import type { SavedAudience } from "./document";
import { type Draft, dormantNodes } from "./draft";
import { SaveAudienceDialog } from "./SaveAudienceDialog";
import { useT } from "./texts";
import { useTextCheck } from "./useTextCheck";

export function SaveButtons({ draft, saved }: { draft: Draft; saved?: SavedAudience }) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const { total, details } = useResults();
  const inText = draft.mode === "text";
  const textCheck = useTextCheck(inText ? (draft.text ?? "") : "", saved?.keys.timezone);
  const [dialog, setDialog] = useState<{ people: People; replace: boolean }>();
  if (!can("define_segments")) return null;

  function obstacle(): "empty" | "incomplete" | "invalid" | undefined {
    if (inText && !draft.text?.trim()) return "empty";
    if (inText)
      return textCheck.text === draft.text && textCheck.result?.problem ? "invalid" : undefined;
    const [incomplete] = incompleteIds(draft.cards);
    if (incomplete) {
      reveal(incomplete, "input");
      return "incomplete";
    }
    if (!hasConditions(draft.cards) && !draft.text) return "empty";
    if (!total.data?.of({ tree: toExpression(draft.cards) })?.problem) return undefined;
    const invalid = allNodes(draft.cards).findLast((node) => {
      const tree = ownTree(node);
      return tree && !node.disabled && details.data?.of({ tree })?.problem;
    });
    if (invalid) reveal(invalid.id, "handle");
    return "invalid";
  }
  function open(replace: boolean) {
    const found = obstacle();
    if (found) notifyError(new Error(t(`blocked.${found}`)));
    else
      setDialog({
        people: draft.text ? { expr: draft.text } : { tree: toExpression(draft.cards) },
        replace,
      });
  }

  const name = saved && f.name({ name: saved.keys.segment, display: saved.keys.display });
  const dormant = dormantNodes(draft.cards).length;
  return (
    <>
      {saved?.editable && (
        <Button variant="default" onClick={() => open(false)}>
          {t("save.asNew")}
        </Button>
      )}
      <Button onClick={() => open(saved?.editable ?? false)}>
        {t(saved?.editable ? "save.changes" : "save")}
      </Button>
      {dialog && (
        <SaveAudienceDialog
          opened
          onClose={() => setDialog(undefined)}
          people={dialog.people}
          suggestedName={name && (dialog.replace ? name : t("title.copy", { name }))}
          base={saved}
          revision={dialog.replace && saved ? BigInt(draft.revision ?? saved.revision) : undefined}
          note={dormant > 0 ? t("save.dormant", { count: dormant }) : undefined}
        />
      )}
    </>
  );
}
