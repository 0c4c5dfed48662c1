// The JSON document of a channel, and what it still lacks.
import type { ChannelKind } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { type Content, isSpan } from "@/features/deliveries/spec";
import { isBlank } from "@/features/delivery-form/edits";
import { isReference } from "@/features/delivery-form/secrets";
import { isName } from "@/features/tag-builder/names";
import { isWebhookSecret } from "./defaults";

export interface ChannelDocument {
  channel: string;
  kind: string;
  title?: string;
  settings?: Content;
  address?: string;
  staff?: string;
  require_opt_in?: boolean;
  quiet_hours?: { from: string; to: string };
  caps?: { messages: number; per: string }[];
  rate?: { people: number; per: string }[];
  batch_size?: number;
  tag_alerts?: { owners?: Record<string, string | undefined>; default?: string; language?: string };
}

export const isWebhook = ({ name }: ChannelKind) => name.startsWith("webhook");

export const hasValidSecret = ({ secret = "" }: Content) =>
  isReference(String(secret)) || isWebhookSecret(String(secret));

export function isComplete(document: ChannelDocument, kind: ChannelKind): boolean {
  const { channel, settings = {}, address, caps = [], rate = [] } = document;
  return (
    isName(channel) &&
    Boolean(address || !kind.requiresAddress) &&
    kind.settings.every(({ name, required }) => !required || !isBlank(settings[name])) &&
    (!isWebhook(kind) || hasValidSecret(settings)) &&
    caps.every(({ messages, per }) => messages > 0 && isSpan(per)) &&
    rate.every(({ people, per }) => people > 0 && isSpan(per))
  );
}
