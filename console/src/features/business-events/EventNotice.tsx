// A warning that an event is unconfirmed or has a new status, in the user's own names.
import { useBusinessEvent } from "@/api/businessEvents";
import { useTables } from "@/api/catalog";
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import { useFormat } from "@/i18n/format";
import { money } from "./metrics";
import { NoticeActions } from "./NoticeActions";
import { useT } from "./texts";

export default function EventNotice({ detail }: { detail: Diagnostic }) {
  const t = useT();
  const f = useFormat();
  const { event: name = "", source = "", status, rows, amount } = detail.arguments;
  const event = f.name(useBusinessEvent(name) ?? { name });
  const table = useTables().data?.tables.find((one) => one.name === source);
  const text =
    detail.id === "event_unconfirmed"
      ? t("notice.unconfirmed", { event })
      : t("notice.status", {
          event,
          source: f.name(table ?? { name: source }),
          status: status || t("status.empty"),
          count: Number(rows),
          amount: amount ? t("notice.amount", { amount: money(f, amount) }) : "",
        });
  return (
    <>
      {text}
      <NoticeActions detail={detail} />
    </>
  );
}
