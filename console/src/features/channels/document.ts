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
  medium?: string;
  require_opt_in?: boolean;
  third_party?: boolean;
  quiet_hours?: { from: string; to: string; timezone?: string };
  caps?: { messages: number; per: string }[];
  rate?: { people: number; per: string }[];
  cost?: number;
  batch_size?: number;
  tag_alerts?: { owners?: Record<string, string | undefined>; default?: string; language?: string };
}

export const isWebhook = ({ name }: ChannelKind) => name.startsWith("webhook");

/** The server treats these kinds as third parties, whatever the document says. */
export const isAdPlatform = ({ kind }: ChannelDocument) =>
  ["tencent_ads", "ocean_engine", "meta_ads"].includes(kind);

export const isThirdParty = (document: ChannelDocument) =>
  Boolean(document.third_party) || isAdPlatform(document);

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
