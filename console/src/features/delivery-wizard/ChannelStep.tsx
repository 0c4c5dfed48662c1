// The first step: one click chooses the channel.
import { Badge, Button, Group, SimpleGrid, Stack, Text, UnstyledButton } from "@mantine/core";
import { Plug, Plus } from "lucide-react";
import type { Channel } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { useSession } from "@/api/session";
import { Simulated } from "@/features/deliveries/Badges";
import { useWords } from "@/features/deliveries/words";
import { inOneLanguage } from "@/i18n/title";
import { Empty } from "@/ui/Empty";
import { useT } from "./texts";
import classes from "./Wizard.module.css";

interface Props {
  channels: readonly Channel[];
  chosen: string;
  onChoose(channel: Channel): void;
  onConnect(): void;
}

export function ChannelStep(props: Props) {
  const [t, { can }] = [useT(), useSession()];
  const isFirst = props.channels.length === 0;
  const connect = can("manage_channels") && (
    <Button
      variant={isFirst ? "filled" : "default"}
      mr={isFirst ? undefined : "auto"}
      leftSection={<Plus size={16} />}
      onClick={props.onConnect}
    >
      {t("channel.connect")}
    </Button>
  );
  if (isFirst) {
    const description = t(connect ? "channel.what" : "channel.askAdmin");
    return <Empty icon={Plug} title={t("channel.none")} {...{ description }} action={connect} />;
  }
  return (
    <>
      <ChannelCards {...props} />
      {connect}
    </>
  );
}

function ChannelCards({ channels, chosen, onChoose }: Props) {
  const [t, words] = [useT(), useWords()];
  return (["send", "sync"] as const).map((mode) => {
    const offered = channels.filter((channel) => channel.mode === mode);
    if (offered.length === 0) return null;
    return (
      <Stack key={mode} gap="xs">
        <Text fw={600}>{t(`mode.${mode}`)}</Text>
        <SimpleGrid cols={{ base: 1, sm: 3 }} spacing="xs">
          {offered.map((channel) => (
            <UnstyledButton
              key={channel.name}
              className={classes.channel}
              aria-pressed={channel.name === chosen}
              onClick={() => onChoose(channel)}
            >
              <Group component="span" gap="xs" fw={600}>
                {inOneLanguage(channel.title) || channel.name}
                <Simulated if={channel.simulated} />
                {channel.failedTest && <Badge color="red">{t("channel.failed")}</Badge>}
              </Group>
              <Text span size="xs" c="dimmed">
                {words.name("kind", channel.kind)}
              </Text>
            </UnstyledButton>
          ))}
        </SimpleGrid>
      </Stack>
    );
  });
}
