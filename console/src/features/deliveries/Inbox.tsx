// The newest messages of a sandbox channel.
import { Group, Stack, Text } from "@mantine/core";
import { Inbox as InboxIcon } from "lucide-react";
import { useRpc } from "@/api";
import { ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { Link, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { PersonLink } from "@/ui/PersonLink";
import { SidePanel } from "@/ui/SidePanel";
import { ContentView } from "./MessageView";
import { useChannel } from "./queries";
import { useT } from "./texts";

/** Shows the inbox of the channel that the fragment's key `inbox` names. */
export function Inbox() {
  const [t, f] = [useT(), useFormat()];
  const [channel, setChannel] = useFragment("inbox");
  const { title } = useChannel(channel);
  const query = useRpc(ChannelService.method.listInbox, channel ? { channel } : undefined, {
    staleTime: 0,
  });
  if (!channel) return null;
  return (
    <SidePanel opened onClose={() => setChannel("")} title={t("inbox.title", { title })}>
      <Text c="dimmed" mb="md">
        {t("inbox.note")}
      </Text>
      <Loaded query={query}>
        {({ messages }) => (
          <Stack>
            {messages.length === 0 && <Empty icon={InboxIcon} title={t("inbox.empty")} />}
            {messages.map(({ oneid, variant, content, delivery, sentUnixUs }, index) => (
              <article key={index}>
                <Group gap="sm" fz="xs" lh="24px" c="dimmed">
                  <PersonLink oneid={oneid} />
                  {variant && t("variantNamed", { name: variant })}
                  <Link plain to={paths.delivery(delivery)} style={{ marginLeft: "auto" }}>
                    {f.time(sentUnixUs)}
                  </Link>
                </Group>
                <ContentView content={content} rendered />
              </article>
            ))}
          </Stack>
        )}
      </Loaded>
    </SidePanel>
  );
}
