// The order, priorities and names of a slot's offers.
import { expect, test } from "vitest";
import {
  documentOf,
  draftOf,
  isDraft,
  type Offer,
  offerNames,
  withMove,
  withNewOffer,
  withoutOffer,
  withSharing,
} from "./draft";

/** `a bc` has the offer `a`, and then `b` and `c` with one priority. */
function offersOf(order: string): Offer[] {
  const offers = order
    .split(" ")
    .flatMap((names, index) => [...names].map((name) => ({ name, priority: index + 1 })));
  return draftOf({ slot: "banner", offers }, 1n).offers;
}

const orderOf = (offers: Offer[]) =>
  offers
    .map(({ name, priority }, at) => (priority === offers[at - 1]?.priority ? name : ` ${name}`))
    .join("")
    .trim();

test("offers are listed in the order in which the server considers them", () => {
  const offers = [{ name: "a", priority: 9 }, { name: "b" }, { name: "c", priority: 2 }];
  const draft = draftOf({ slot: "banner", offers: [...offers, { name: "d", priority: 1 }] }, 1n);
  expect(orderOf(draft.offers)).toBe("d bc a");
  expect(documentOf(draft).offers.map(({ priority }) => priority)).toEqual([1, 2, 2, 3]);
});

test.each([
  ["a b c", 2, 0, "c a b"],
  ["a b c", 0, 1, "b a c"],
  ["a b", 0, -1, "a b"],
  ["a b", 1, 2, "a b"],
  ["a", 0, 0, "a"],
  ["a bc", 0, 1, "bac"],
  ["a bc", 0, 2, "bc a"],
  ["a bc", 1, 0, "b a c"],
  ["a bc", 2, 1, "a cb"],
  ["ab c", 1, 2, "a c b"],
])("in %s, moving %i to %i gives %s", (order, from, to, expected) => {
  expect(orderOf(withMove(offersOf(order), from, to))).toBe(expected);
});

test("sharing, adding and removing leave the other priorities alone", () => {
  expect(orderOf(withSharing(offersOf("a bc d"), 1, true))).toBe("abc d");
  expect(orderOf(withSharing(offersOf("abc d"), 1, false))).toBe("a bc d");
  expect(orderOf(withoutOffer(offersOf("a bc"), 1))).toBe("a c");
  expect(withNewOffer(offersOf("ab")).at(-1)).toEqual({ id: 2, name: "", priority: 2 });
});

test("a saved offer keeps its name, and a new one gets a free name from its title", () => {
  const offers = [
    { name: "", title: "VIP gift" },
    { name: "vip_gift", title: "Renamed" },
    { name: "", title: "新客礼" },
    { name: "" },
    { name: "" },
  ];
  expect(offerNames(draftOf({ slot: "banner", offers }, 1n).offers)).toEqual([
    "vip_gift_2",
    "vip_gift",
    "新客礼",
    "offer",
    "offer_2",
  ]);
});

test("a document survives the editor and the URL", () => {
  const document = {
    slot: "banner",
    offers: [
      {
        name: "gift",
        audience: "spend > 5",
        until: "2030-01-31T12:00:00",
        weight: 3,
        cap: { impressions: 3, within: "7d" },
        content: { badge: "{{ level }}" },
      },
    ],
    default: { title: "New" },
    holdout: 2.5,
    goal: { table: "orders", within: "7d" },
    sensitivity: "sensitive",
  };
  const stored = JSON.parse(JSON.stringify(draftOf(document, 7n)));
  expect(isDraft(stored)).toBe(true);
  expect(documentOf(stored)).toEqual(document);
  expect(isDraft({ ...stored, revision: "x" })).toBe(false);
  expect(isDraft({ ...stored, default: { title: {} } })).toBe(false);
});
