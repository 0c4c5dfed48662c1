// The tabs of the pages under "Channels" in the sidebar.
import { useSession } from "@/api/session";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { PageTabs } from "@/ui/PageTabs";
import { useT } from "./texts";

const TABS = ["channels", "messages", "coupons", "replies", "sendingRules"] as const;

export function ChannelTabs({ value }: { value: (typeof TABS)[number] }) {
  const t = useT();
  const { can } = useSession();
  const tabs = TABS.filter((tab) => tab !== "replies" || can("lookup"));
  return (
    <PageTabs
      value={value}
      onChange={(tab) => go(paths[tab]())}
      tabs={tabs.map((tab) => ({ value: tab, label: t(`tab.${tab}`) }))}
    />
  );
}
