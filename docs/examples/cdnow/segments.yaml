# Segments over the tags in tags.yaml. A segment is evaluated at query time, so it is always current.
segment: high_value
display: {zh: 高价值客户, en: High value}
owner: growth
description: Customers who spent 200 dollars or more
expr: value_tier = 'high'
---
segment: sleeping_high_value
display: {zh: 沉睡高价值客户, en: Sleeping high value}
owner: growth
description: High-value customers without a purchase in the last 180 days
expr: segment('high_value') AND last_purchase < now() - INTERVAL '180 days'
---
segment: loyal
display: {zh: 忠诚客户, en: Loyal}
owner: growth
description: Customers with at least five purchases who have not lapsed
expr: frequency >= 5 AND NOT lapsed
---
segment: one_time_buyers
display: {zh: 一次性小额客户, en: One-time buyers}
owner: growth
description: Customers with a single purchase of one or two CDs
expr: frequency = 1 AND cds <= 2
---
segment: win_back
display: {zh: 待召回客户, en: Win back}
owner: growth
description: Mid- and high-value customers whose last purchase was 181 to 365 days ago
expr: recency BETWEEN 181 AND 365 AND value_tier IN ('mid', 'high')
