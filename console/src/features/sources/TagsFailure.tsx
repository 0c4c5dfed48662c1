// Why the tags of a load were not created, or not computed.
import type { UploadFailure } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useErrorText } from "@/i18n/errors";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { useT } from "./texts";

export function TagsFailure({ of }: { of: { tags?: string[]; tagsFailure?: UploadFailure } }) {
  const t = useT();
  const errorText = useErrorText();
  if (!of.tagsFailure) return null;
  const problem = errorText(of.tagsFailure.message, of.tagsFailure.detail);
  const text = t(of.tags?.length ? "tags.notComputed" : "tags.notCreated", { problem });
  return <ErrorNotice error={text} />;
}
