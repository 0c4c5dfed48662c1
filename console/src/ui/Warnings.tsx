// The warnings of a response.
import { TriangleAlert } from "lucide-react";
import { useWarningTexts, type WithWarnings } from "@/i18n/errors";
import classes from "./ui.module.css";

export function Warnings({ of }: { of: WithWarnings | undefined }) {
  const texts = useWarningTexts()(of);
  if (texts.length === 0) return null;
  return (
    <div role="status" className={classes.notice} data-warning>
      <TriangleAlert size={16} />
      <span className={classes.noticeText}>{[...new Set(texts)].join("\n")}</span>
    </div>
  );
}
