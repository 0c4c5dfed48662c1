// Adding and removing variants, and changing the channel, keep what the user wrote.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { ChannelFieldSchema } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import type { Message } from "@/features/deliveries/spec";
import { isMessageComplete, onChannel, shareOf, withoutVariant, withVariant } from "./edits";

const fields = [create(ChannelFieldSchema, { name: "text", required: true })];
const plain: Message = { channel: "sms", content: { text: "Hello" } };

test("a message becomes two variants, and one message again", () => {
  const split = withVariant(plain);
  expect(split.variants).toEqual(["A", "B"].map((name) => ({ name, content: plain.content })));
  expect(withoutVariant(split, 0)).toEqual(plain);
  expect(
    withVariant(withoutVariant(withVariant(split), 0)).variants?.map(({ name }) => name),
  ).toEqual(["B", "C", "A"]);
});

test("a last variant for one layer is not sent to everyone", () => {
  const variants = [{ name: "A", layer: "沉睡", content: plain.content }, { name: "B" }];
  expect(withoutVariant({ channel: "sms", variants }, 1).variants).toEqual([variants[0]]);
});

test("variants share the people of their own layer", () => {
  const variants = [
    { name: "A", layer: "x", weight: 150 },
    { name: "B", layer: "x" },
    { name: "C" },
  ];
  expect(variants.map((each) => shareOf(each, variants))).toEqual([0.75, 0.25, 1]);
});

test("another channel keeps only the fields that it has", () => {
  const mail = { channel: "mail", content: { subject: "Hi", text: "Hello" } };
  expect(onChannel(mail, "sms", fields)).toEqual(plain);
});

test("every variant needs the required fields, its own or shared ones, and its own name", () => {
  expect(isMessageComplete({ ...plain, variants: [{ name: "A" }] }, fields)).toBe(true);
  expect(isMessageComplete({ channel: "sms", variants: [{ name: "A" }] }, fields)).toBe(false);
  expect(isMessageComplete({ ...plain, variants: [{ name: "A" }, { name: "A" }] }, fields)).toBe(
    false,
  );
});
