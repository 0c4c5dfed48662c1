// An error about a file, in the user's language where its wording is known.
import { problemOf } from "@/api";
import { useLanguage } from "@/i18n";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { toChinese } from "./reasons";

export function FileError({ error, onRetry }: { error: unknown; onRetry?(): unknown }) {
  const language = useLanguage();
  const translated = error && language === "zh" && toChinese(problemOf(error).message);
  return <ErrorNotice error={translated || error} onRetry={onRetry} />;
}
