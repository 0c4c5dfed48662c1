// The channels and their kinds, which several screens need.
import { useRpc } from "@/api";
import { ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import type { Delivery } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { useSession } from "@/api/session";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { useWords } from "./words";

/** The time between requests for the progress of running work, and of work that is at rest. */
export const POLL_MS = { active: 1500, idle: 15_000 };

export const useChannels = () => useRpc(ChannelService.method.listChannels, {});
export const useKinds = () => useRpc(ChannelService.method.listChannelKinds, {});

/** A channel and its kind. Both are absent while they load, and if the channel was deleted. */
export function useChannel(name: string) {
  const [channels, kinds] = [useChannels().data?.channels, useKinds().data?.kinds];
  const channel = channels?.find((each) => each.name === name);
  const kind = kinds?.find((each) => each.name === channel?.kind);
  return { channel, kind, title: inOneLanguage(channel?.title) || name };
}

/** The title of a delivery, or else its channel and time. */
export function useDeliveryTitle() {
  const [f, mayDeliver] = [useFormat(), useSession().can("deliver")];
  const channels = useRpc(ChannelService.method.listChannels, mayDeliver ? {} : undefined);
  return ({ title, channel, sendUnixUs, createdUnixUs }: Delivery) => {
    const known = channels.data?.channels.find(({ name }) => name === channel);
    const name = inOneLanguage(known?.title) || channel;
    return inOneLanguage(title) || `${name} · ${f.time(sendUnixUs ?? createdUnixUs)}`;
  };
}

/** The channels with their kinds, as the options of a select. */
export function useChannelOptions() {
  const [channels, kinds, words] = [
    useChannels().data?.channels,
    useKinds().data?.kinds,
    useWords(),
  ];
  return (channels ?? []).map(({ name, title, kind, mode }) => ({
    value: name,
    label: `${inOneLanguage(title) || name} · ${words.name("kind", kind)}`,
    mode,
    kind: kinds?.find((each) => each.name === kind),
  }));
}
