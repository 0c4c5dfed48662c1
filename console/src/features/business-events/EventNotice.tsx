// A warning about an event that the user can resolve, in the user's own names.
import { useBusinessEvent } from "@/api/businessEvents";
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import { useTableName } from "@/features/sources/tableName";
import { useFormat } from "@/i18n/format";
import { money } from "./metrics";
import { NoticeActions } from "./NoticeActions";
import { useT } from "./texts";

export default function EventNotice({ detail }: { detail: Diagnostic }) {
  const t = useT();
  const f = useFormat();
  const { event: name = "", source = "", other = "", status, rows, amount } = detail.arguments;
  const event = f.name(useBusinessEvent(name) ?? { name });
  const tableName = useTableName();
  const words = {
    event,
    source: tableName(source),
    count: Number(rows),
    amount: amount ? t("notice.amount", { amount: money(f, amount) }) : "",
  };
  function text() {
    if (detail.id === "event_unconfirmed") return t("notice.unconfirmed", { event });
    if (detail.id === "event_shared_orders")
      return t("notice.shared", { ...words, other: tableName(other) });
    return t("notice.status", { ...words, status: status || t("status.empty") });
  }
  return (
    <>
      {text()}
      <NoticeActions detail={detail} />
    </>
  );
}
