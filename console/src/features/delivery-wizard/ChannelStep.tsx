// The first step: one click chooses the channel.
import { Button, Group, SimpleGrid, Stack, Text, UnstyledButton } from "@mantine/core";
import { Plug } from "lucide-react";
import type { Channel } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Simulated } from "@/features/deliveries/Badges";
import { useWords } from "@/features/deliveries/words";
import { Empty } from "@/ui/Empty";
import { useT } from "./texts";
import classes from "./Wizard.module.css";

interface Props {
  channels: readonly Channel[];
  chosen: string;
  onChoose(channel: Channel): void;
}

export function ChannelStep({ channels, chosen, onChoose }: Props) {
  const [t, words, { can }] = [useT(), useWords(), useSession()];
  if (channels.length === 0) {
    const connect = (
      <Button variant="default" component={Link} to={paths.channels()}>
        {t("channel.connect")}
      </Button>
    );
    return can("manage_channels") ? (
      <Empty icon={Plug} title={t("channel.none")} action={connect} />
    ) : (
      <Empty icon={Plug} title={t("channel.none")} description={t("channel.askAdmin")} />
    );
  }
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
                {channel.title || channel.name}
                <Simulated if={channel.simulated} />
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
