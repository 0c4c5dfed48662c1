//! A hundred live tags, of every form and every kind of value.

use super::shop::CHANNELS;

pub(super) const COUNT: usize = 100;

const WINDOW_DAYS: [u32; 5] = [7, 30, 90, 180, 365];

/// One tag per line: its name, then its other keys. `PAID` selects the purchases.
const PLAIN: &str = "
level source: shop_users.level
city source: shop_users.city
nickname kind: text, source: shop_users.nickname
orders aggregate: {PAID, function: count}
spend aggregate: {PAID, function: sum, column: amount}
recency last: {PAID, value: days_since}
first_order_on first: {PAID, value: date}
last_order_at last: {PAID}
first_item first: {PAID, column: item}
last_item kind: text, last: {PAID, column: item}
actions_14d aggregate: {table: shop_events, event: [view, cart], days: 14, function: count}
rfm_fixed rfm: {PAID, days: 365, amount: amount, recency: 90, frequency: 2, monetary: 500}
rfm_relative rfm: {PAID, days: 365, amount: amount, monetary: p80, non_buyers: none}
is_vip kind: bool, rules: [{when: \"level IN ('gold', 'platinum') AND spend >= 500\", value: true}]
win_back kind: bool, rules: \
  [{when: \"lifecycle IN ('at_risk', 'dormant') AND is_vip\", value: true}]
";

/// Each of these is defined for every window, whose days replace `DAYS`.
const WINDOWED: &str = "
orders_DAYSd aggregate: {PAID, days: DAYS, function: count}
spend_DAYSd aggregate: {PAID, days: DAYS, function: sum, column: amount}
average_DAYSd aggregate: {PAID, days: DAYS, function: avg, column: amount}
largest_DAYSd aggregate: {PAID, days: DAYS, function: max, column: amount}
items_DAYSd aggregate: {PAID, days: DAYS, function: count_distinct, column: item}
visit_days_DAYSd aggregate: {table: shop_events, days: DAYS, function: count_days}
views_DAYSd aggregate: {table: shop_events, event: view, days: DAYS, function: count}
carts_DAYSd aggregate: {table: shop_events, event: cart, days: DAYS, function: count}
last_channel_DAYSd last: {table: shop_events, days: DAYS, column: channel}
favorite_DAYSd preference: {PAID, days: DAYS, column: channel, amount: amount}
top_items_DAYSd preference: {PAID, days: DAYS, column: item, top: 3}
hesitant_DAYSd kind: bool, rules: [{when: carts_DAYSd > 0 AND orders_DAYSd = 0, value: true}]
tier_DAYSd aggregate: {PAID, days: DAYS, function: sum, column: amount, include_zero: true, \
  bins: [{below: 100, value: low}, {below: 1000, value: medium}, {value: high}]}
big_order_DAYSd kind: bool, sql: \"SELECT oneid, max(amount) >= 400 AS value FROM shop_events \
  WHERE event = 'pay' AND ts >= now() - INTERVAL 'DAYS days' GROUP BY oneid\"
";

/// Each of these is defined for every channel.
const BY_CHANNEL: &str = "
CHANNEL_orders aggregate: {PAID, where: \"channel = 'CHANNEL'\", function: count}
CHANNEL_spend aggregate: {PAID, where: \"channel = 'CHANNEL'\", function: sum, column: amount}
CHANNEL_recency last: {table: shop_events, where: \"channel = 'CHANNEL'\", value: days_since}
";

/// This fills the remaining places.
const BY_ITEM: &str = "
bought_ITEM kind: bool, sql: \"SELECT oneid, count(*) > 0 AS value FROM shop_events \
  WHERE event = 'pay' AND item = 'item_ITEM' GROUP BY oneid\"
";

/// The rules of the demo's lifecycle.
const LIFECYCLE: &str = "
lifecycle kind: category, rules: [\
  {when: recency IS NULL AND actions_14d >= 5, value: promising}, \
  {when: recency IS NULL, value: lead}, \
  {when: \"first_order_on >= today() - INTERVAL '60 days'\", value: new}, \
  {when: recency <= 90, value: active}, \
  {when: recency <= 180, value: at_risk}, \
  {when: recency <= 365, value: dormant}, \
  {when: recency > 365, value: churned}]
";

/// The names of the tags, and their YAML documents.
pub(super) fn definitions() -> (Vec<String>, String) {
    let mut lines = [PLAIN, LIFECYCLE].concat();
    lines.extend(WINDOW_DAYS.map(|days| WINDOWED.replace("DAYS", &days.to_string())));
    lines.extend(CHANNELS.map(|channel| BY_CHANNEL.replace("CHANNEL", channel)));
    lines.extend((0..COUNT).map(|item| BY_ITEM.replace("ITEM", &item.to_string())));
    let lines = lines.replace("PAID", "table: shop_events, event: pay");
    let tags = lines.lines().filter_map(|line| line.split_once(' '));
    let document = |(name, keys): (&str, &str)| {
        let document = format!("---\n{{tag: {name}, live: true, {keys}}}\n");
        (name.to_owned(), document)
    };
    tags.take(COUNT).map(document).unzip()
}
