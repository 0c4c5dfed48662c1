// The sends and campaigns that wait for approval, as a list for their reviewers.
import { useRpc } from "@/api";
import type { Approval } from "@/api/gen/tagma/delivery/v1/approval_pb";
import { CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { useSession } from "@/api/session";
import { go, Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { DataTable } from "@/ui/DataTable";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Section } from "@/ui/Section";
import { POLL_MS, useDeliveryTitle } from "./queries";
import { useT } from "./texts";

interface Request {
  name: string;
  to: string;
  kind: "send" | "campaign" | "edit";
  time?: bigint;
  approval: Approval;
}

export function usePendingApprovals() {
  const input = useSession().can("deliver") ? {} : undefined;
  const options = { staleTime: 0, refetchInterval: POLL_MS.idle };
  const sends = useRpc(DeliveryService.method.listDeliveries, input, options);
  const campaigns = useRpc(CampaignService.method.listCampaigns, input, options);
  const titleOf = useDeliveryTitle();
  const requests: Request[] = [];
  for (const delivery of sends.data?.deliveries ?? []) {
    const { id, sendUnixUs: time, approval } = delivery;
    if (approval?.state === "pending")
      requests.push({
        name: titleOf(delivery),
        to: paths.delivery(id),
        kind: "send",
        time,
        approval,
      });
  }
  for (const { name, title, nextStartUnixUs: time, approval } of campaigns.data?.campaigns ?? [])
    if (approval?.state === "pending") {
      const kind = approval.cause === "edit" ? "edit" : "campaign";
      requests.push({
        name: inOneLanguage(title) || name,
        to: paths.campaign(name),
        kind,
        time,
        approval,
      });
    }
  return { requests, error: sends.error ?? campaigns.error };
}

export function PendingApprovals({ requests, error }: ReturnType<typeof usePendingApprovals>) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  if (error) return <ErrorNotice error={error} />;
  if (requests.length === 0) return null;
  return (
    <Section flush title={t("approval.list")}>
      <DataTable
        label={t("approval.list")}
        rows={requests}
        rowKey={({ to }) => to}
        onRowClick={({ to }) => go(to)}
        columns={[
          {
            key: "name",
            header: common("name"),
            cell: ({ name, to }) => <Link to={to}>{name}</Link>,
          },
          { key: "kind", header: t("approval.kind"), cell: (row) => t(`approval.of.${row.kind}`) },
          {
            key: "people",
            header: t("column.people"),
            align: "right",
            cell: ({ approval }) => f.number(approval.people),
          },
          { key: "by", header: t("approval.requester"), cell: (row) => row.approval.requester },
          { key: "time", header: t("sendAt"), cell: ({ time }) => f.time(time) },
        ]}
      />
    </Section>
  );
}
