// An error, in the place where it happened.
import { UnstyledButton } from "@mantine/core";
import { CircleAlert } from "lucide-react";
import { useCommon } from "@/i18n";
import { useErrorText } from "@/i18n/errors";
import classes from "./ui.module.css";

export function ErrorNotice({ error, onRetry }: { error: unknown; onRetry?(): unknown }) {
  const [common, errorText] = [useCommon(), useErrorText()];
  if (!error) return null;
  return (
    <div role="alert" className={classes.notice}>
      <CircleAlert size={16} />
      <span className={classes.noticeText}>{errorText(error)}</span>
      {onRetry && (
        <UnstyledButton className={classes.noticeAction} onClick={() => onRetry()}>
          {common("retry")}
        </UnstyledButton>
      )}
    </div>
  );
}
