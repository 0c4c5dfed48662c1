// Edits of a message that keep it valid, and what it still lacks.
import type { ChannelField } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import {
  type Content,
  DEFAULT_WEIGHT,
  DEFAULT_WINDOW,
  isSpan,
  type Measurement,
  type Message,
  type Variant,
} from "@/features/deliveries/spec";

/** The first variant takes over the message; each further one starts as a copy of the last. */
export function withVariant<M extends Message>(message: M): M {
  const { content, variants = [] } = message;
  const last = variants.at(-1);
  if (!last)
    return withVariant({ ...message, content: undefined, variants: [{ name: "A", content }] });
  const names = Array.from({ length: variants.length + 1 }, (_, index) =>
    index < 26 ? String.fromCharCode(65 + index) : String(index + 1),
  );
  const name = names.find((each) => !variants.some((variant) => variant.name === each)) ?? "";
  return { ...message, variants: [...variants, { name, content: last.content }] };
}

/** A last variant that is for everyone becomes the plain message again. */
export function withoutVariant<M extends Message>(message: M, index: number): M {
  const variants = message.variants?.toSpliced(index, 1) ?? [];
  if (variants.length > 1 || variants[0]?.layer !== undefined) return { ...message, variants };
  const kept = variants[0] ?? message.variants?.[index];
  return { ...message, content: { ...message.content, ...kept?.content }, variants: undefined };
}

/** Another layer tag has other values. */
export function withoutLayers<M extends Message>(message: M): M {
  return { ...message, variants: message.variants?.map((each) => ({ ...each, layer: undefined })) };
}

/** Moves a message to a channel, and keeps the fields that its kind has too. */
export function onChannel<M extends Message>(
  message: M,
  channel: string,
  fields: readonly ChannelField[],
): M {
  const kept = (content: Content = {}) =>
    Object.fromEntries(
      Object.entries(content).filter(([key]) => fields.some(({ name }) => name === key)),
    );
  const variants = message.variants?.map((each) => ({ ...each, content: kept(each.content) }));
  return { ...message, channel, content: kept(message.content), variants };
}

/** The variant's share of the people of its layer. */
export function shareOf(variant: Variant, all: readonly Variant[]): number {
  const weight = (each: Variant) => each.weight ?? DEFAULT_WEIGHT;
  const peers = all.filter(({ layer }) => layer === variant.layer);
  return weight(variant) / peers.reduce((sum, each) => sum + weight(each), 0);
}

export const isBlank = (value: unknown) =>
  value === undefined || (typeof value === "string" && value.trim() === "");

export function hasOwnName({ name }: Variant, all: readonly Variant[]): boolean {
  return name !== "" && all.filter((each) => each.name === name).length === 1;
}

export function isMessageComplete(
  { channel, content, variants = [] }: Message,
  fields: readonly ChannelField[],
): boolean {
  const contents = variants.length
    ? variants.map((each) => ({ ...content, ...each.content }))
    : [content];
  const filled = (each: Content = {}) =>
    fields.every(({ name, required }) => !required || !isBlank(each[name]));
  return (
    channel !== "" && contents.every(filled) && variants.every((each) => hasOwnName(each, variants))
  );
}

export const isMeasurementComplete = ({ goal }: Measurement) =>
  isSpan(goal?.within ?? DEFAULT_WINDOW);
