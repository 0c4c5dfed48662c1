// Resolves a warning about a business event where it is shown.
import { Button, Group } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { call, write } from "@/api";
import { useBusinessEvent } from "@/api/businessEvents";
import { BusinessEventService } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useWarningTexts } from "@/i18n/errors";
import { ChangeError } from "@/ui/ChangeError";
import { notify } from "@/ui/notify";
import classes from "@/ui/ui.module.css";
import { CLASSES, type StatusClass } from "./document";
import { useT } from "./texts";

export function NoticeActions({ detail }: { detail: Diagnostic }) {
  const t = useT();
  const warningTexts = useWarningTexts();
  const { can } = useSession();
  const { event: name, source, status: value } = detail.arguments;
  const event = useBusinessEvent(name);
  async function change(statusClass: StatusClass | undefined) {
    const request = { name, statuses: [{ source, value, statusClass }] };
    const { preview } = await call(BusinessEventService.method.previewBusinessEvent, request);
    return { edits: [preview?.event?.edit ?? {}] };
  }
  const classify = useMutation({
    async mutationFn(chosen: StatusClass) {
      const applied = await write(CatalogService.method.apply, await change(chosen));
      notify(t("classified", { status: value || t("status.empty"), class: t(`class.${chosen}`) }));
      for (const warning of warningTexts(applied)) notify(warning);
    },
  });
  if (!event) return null;
  if (!can("define")) return <div>{t("askEngineer")}</div>;
  if (detail.id !== "unclassified_status") {
    return (
      <Link
        to={paths.businessEvent(event.name)}
        className={classes.noticeAction}
        style={{ marginLeft: 8 }}
      >
        {t(detail.id === "event_shared_orders" ? "yields.choose" : "review")}
      </Link>
    );
  }
  return (
    <>
      <Group role="group" aria-label={t("classify")} gap={6} my={4}>
        {t("classify")}
        {CLASSES.map((each) => (
          <Button
            key={each}
            variant="default"
            size="compact-sm"
            disabled={classify.isPending || classify.isSuccess}
            onClick={() => classify.mutate(each)}
          >
            {t(`class.${each}`)}
          </Button>
        ))}
      </Group>
      <ChangeError error={classify.error} proposal={() => change(classify.variables)} />
    </>
  );
}
