// The tabs of the pages under "Channels" in the sidebar.
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { PageTabs } from "@/ui/PageTabs";
import { useT } from "./texts";

const TABS = ["channels", "messages", "coupons", "sendingRules"] as const;

export function ChannelTabs({ value }: { value: (typeof TABS)[number] }) {
  const t = useT();
  return (
    <PageTabs
      value={value}
      onChange={(tab) => go(paths[tab]())}
      tabs={TABS.map((tab) => ({ value: tab, label: t(`tab.${tab}`) }))}
    />
  );
}
