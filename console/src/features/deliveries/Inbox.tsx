// The newest messages of a sandbox channel.
import { Badge, Button, Group, Stack, Text } from "@mantine/core";
import { Inbox as InboxIcon } from "lucide-react";
import { useRpc, useWrite } from "@/api";
import { ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { LinkService } from "@/api/gen/tagma/delivery/v1/link_service_pb";
import { Link, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { notifyError } from "@/ui/notify";
import { PersonLink } from "@/ui/PersonLink";
import { SidePanel } from "@/ui/SidePanel";
import { ChannelPreview } from "./ChannelPreview";
import { useChannel } from "./queries";
import { useT } from "./texts";

function Click({ linkToken, clicked }: { linkToken: string; clicked: boolean }) {
  const [t, click] = [useT(), useWrite(LinkService.method.recordClick)];
  if (clicked) return <Badge color="green">{t("inbox.clicked")}</Badge>;
  if (!linkToken) return null;
  return (
    <Button
      variant="subtle"
      size="compact-xs"
      loading={click.isPending}
      onClick={() => click.mutate({ token: linkToken }, { onError: notifyError })}
    >
      {t("inbox.click")}
    </Button>
  );
}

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
            {messages.map(({ oneid, variant, content, delivery, sentUnixUs, ...rest }, index) => (
              <article key={index}>
                <Group gap="sm" fz="xs" lh="24px" c="dimmed">
                  <PersonLink oneid={oneid} />
                  {variant && t("variantNamed", { name: variant })}
                  <Click linkToken={rest.linkToken} clicked={rest.clicked} />
                  <Link plain to={paths.delivery(delivery)} style={{ marginLeft: "auto" }}>
                    {f.time(sentUnixUs)}
                  </Link>
                </Group>
                <ChannelPreview brief content={content} sms={rest.sms} />
              </article>
            ))}
          </Stack>
        )}
      </Loaded>
    </SidePanel>
  );
}
