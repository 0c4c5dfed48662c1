// Which saved messages a channel is offered, and how new ones are named.
import { expect, test } from "vitest";
import { fits, freeName } from "./library";

test("a message fits a channel that has its fields and needs no other", () => {
  const fields = [
    { name: "title", required: false },
    { name: "text", required: true },
  ];
  expect(fits({ text: "Hi", html: undefined }, fields)).toBe(true);
  expect(fits({ text: "Hi", subject: "Hello" }, fields)).toBe(false);
  expect(fits({ title: "Hi", text: " " }, fields)).toBe(false);
  expect(fits({}, [])).toBe(false);
});

test("a new name is valid and free", () => {
  expect(freeName("Spring offer", ["spring_offer", "spring_offer_2"])).toBe("spring_offer_3");
  expect(freeName("!!", [])).toBe("message");
  expect(freeName("春".repeat(100), [])).toBe("春".repeat(30));
});
