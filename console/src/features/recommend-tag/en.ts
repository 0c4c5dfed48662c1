// English texts of recommendation tags.
export const en = {
  column: "Recommend",
  top: "Items per person",
  tags: "Also learn from",
  "tags.hint": "Tags such as skin type or age band",
  only: "Limit to",
  "only.hint": "Type an item and press Enter. Empty: all.",
  value: "Value",
  includeBought: "Include items that the person has bought",
  withReasons: "Write a sentence with the reason, for messages",
  "reasons.hint":
    "{item} is the recommendation, and {because} the purchase or tag value behind it.",
  "reason.purchase": "By a purchase",
  "reason.tag": "By a tag",
  "reason.default": "Otherwise",
  "reason.tag.hint": "Empty: tag values are never mentioned",
  "example.purchase": "Customers who bought {because} often choose {item}",
  "example.default": "We recommend {item}",
};
