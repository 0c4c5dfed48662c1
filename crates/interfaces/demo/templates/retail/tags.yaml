# Store and online behavior, combined into one view of each member.
tag: member_name
display: {zh: 姓名, en: Name}
description: 显示客户时使用的姓名。The name by which the member is shown.
level: base
category: 会员
owner: data
refresh: on_load
kind: text
text: name
source: members.name
---
tag: marketing_consent
display: {zh: 营销授权, en: Marketing consent}
description: 是否同意接收营销信息。Whether the member accepts marketing messages.
level: base
category: 会员
owner: data
refresh: on_load
source: members.consent
---
tag: home_store
display: {zh: 归属门店, en: Home store}
description: 负责跟进的门店。The store that looks after the member.
level: base
category: 会员
owner: data
refresh: on_load
source: members.store
---
tag: joined_on
display: {zh: 入会日期, en: Joined on}
description: 成为会员的日期。The first day of the membership.
level: base
category: 会员
owner: data
refresh: on_load
source: members.joined_on
---
tag: store_spend
display: {zh: 门店消费, en: Store spend}
description: 近一年的门店消费，已扣除退款。Spend in stores in 365 days, after refunds.
level: derived
category: 门店
owner: data
refresh: on_load
aggregate: {table: retail_order, where: "source = 'store_sales'", days: 365, function: sum, column: net_amount, include_zero: true}
---
tag: store_rfm
display: {zh: 门店RFM, en: Store RFM}
description: 按门店消费划分的八类客户。The RFM class by store purchases.
values:
  - {value: 重要价值客户, display: {en: Champion}}
  - {value: 重要发展客户, display: {en: Recent big spender}}
  - {value: 重要保持客户, display: {en: Lapsed champion}}
  - {value: 重要挽留客户, display: {en: Lapsed big spender}}
  - {value: 一般价值客户, display: {en: Regular}}
  - {value: 一般发展客户, display: {en: Recent buyer}}
  - {value: 一般保持客户, display: {en: Lapsed regular}}
  - {value: 一般挽留客户, display: {en: Lapsed buyer}}
level: business
category: 门店
owner: marketing
refresh: on_load
rfm: {table: retail_order, where: "source = 'store_sales'", days: 365, amount: net_amount}
---
tag: online_spend
display: {zh: 线上消费, en: Online spend}
description: 近一年的线上订单金额，已扣除退款。Online orders in 365 days, after refunds.
level: derived
category: 线上
owner: data
refresh: on_load
aggregate: {table: retail_order, where: "source = 'online_events'", days: 365, function: sum, column: net_amount, include_zero: true}
---
tag: online_interest
display: {zh: 线上兴趣, en: Online interest}
description: 近 30 天浏览或加购最多的品类。The category viewed or added most in 30 days.
values:
  - {value: 生鲜, display: {en: Fresh food}}
  - {value: 母婴, display: {en: Baby}}
  - {value: 玩具, display: {en: Toys}}
  - {value: 家居, display: {en: Home}}
  - {value: 咖啡, display: {en: Coffee}}
  - {value: 烘焙, display: {en: Bakery}}
  - {value: 数码, display: {en: Electronics}}
  - {value: 运动, display: {en: Sports}}
  - {value: 营养品, display: {en: Supplements}}
level: derived
category: 线上
owner: data
refresh: on_load
preference: {table: online_events, event: [view, cart], days: 30, column: category}
---
tag: total_spend
display: {zh: 全渠道消费, en: Total spend}
description: 近一年各渠道的消费，已扣除退款。Spend in all channels in 365 days, after refunds.
level: derived
category: 全渠道
owner: data
refresh: on_load
aggregate: {table: retail_order, days: 365, function: sum, column: net_amount, include_zero: true}
---
tag: days_since_purchase
display: {zh: 距上次购买天数, en: Days since last purchase}
description: 门店和线上都算。Counts both store and online purchases.
level: derived
category: 全渠道
owner: data
refresh: on_load
last: {table: retail_order, value: days_since}
---
tag: categories_bought
display: {zh: 已购品类, en: Categories bought}
description: 在任一渠道买过的品类。The categories bought in any channel.
values:
  - {value: 生鲜, display: {en: Fresh food}}
  - {value: 母婴, display: {en: Baby}}
  - {value: 玩具, display: {en: Toys}}
  - {value: 家居, display: {en: Home}}
  - {value: 咖啡, display: {en: Coffee}}
  - {value: 烘焙, display: {en: Bakery}}
  - {value: 数码, display: {en: Electronics}}
  - {value: 运动, display: {en: Sports}}
  - {value: 营养品, display: {en: Supplements}}
level: derived
category: 全渠道
owner: data
refresh: on_load
kind: set
sql: SELECT oneid, category AS value FROM retail_order WHERE NOT is_refund
---
tag: shopping_channel
display: {zh: 购物渠道, en: Shopping channel}
description: 近一年在哪里购物。Where the member shopped in 365 days.
level: business
category: 全渠道
owner: marketing
refresh: on_load
kind: category
rules:
  - when: store_spend > 0 AND online_spend > 0
    value: 全渠道
  - when: store_spend > 0
    value: 仅门店
  - when: online_spend > 0
    value: 仅线上
values:
  - {value: 全渠道, display: {en: Stores and online}}
  - {value: 仅门店, display: {en: Stores only}}
  - {value: 仅线上, display: {en: Online only}}
---
tag: value_tier
display: {zh: 价值等级, en: Value tier}
description: 按全渠道消费分级。The tier by total spend.
level: business
category: 全渠道
owner: marketing
refresh: on_load
kind: category
rules:
  - when: total_spend >= 2500
    value: 高价值
  - when: total_spend >= 800
    value: 成长
  - when: 'TRUE'
    value: 普通
values:
  - {value: 高价值, display: {en: High value}}
  - {value: 成长, display: {en: Growing}}
  - {value: 普通, display: {en: Regular}}
---
tag: next_store_category
display: {zh: 到店推荐品类, en: Next store category}
description: 最可能在门店首次购买的品类。The most likely new category in a store.
values:
  - {value: 生鲜, display: {en: Fresh food}}
  - {value: 母婴, display: {en: Baby}}
  - {value: 玩具, display: {en: Toys}}
  - {value: 家居, display: {en: Home}}
  - {value: 咖啡, display: {en: Coffee}}
  - {value: 烘焙, display: {en: Bakery}}
  - {value: 数码, display: {en: Electronics}}
  - {value: 运动, display: {en: Sports}}
  - {value: 营养品, display: {en: Supplements}}
level: business
category: 门店
owner: marketing
schedule: '0 3 * * *'
recommend: {table: retail_order, where: "source = 'store_sales' AND coalesce(amount, 1) > 0.01", column: category, tags: [online_interest]}
---
tag: predicted_potential
display: {zh: 高潜（预测）, en: Predicted potential}
description: 60 天内在门店购买的概率。The probability of a store purchase within 60 days.
level: business
category: 预测
owner: marketing
schedule: '0 3 * * *'
predict: {table: retail_order, where: "source = 'store_sales'", horizon: 60}
---
tag: predicted_churn
display: {zh: 流失预警（预测）, en: Predicted churn}
description: 门店顾客 90 天内不再到店购买的概率。The probability that a store customer buys nothing there within 90 days.
level: business
category: 预测
owner: marketing
schedule: '0 3 * * *'
predict:
  table: retail_order
  where: source = 'store_sales'
  horizon: 90
  negate: true
  eligible: {table: retail_order, where: "source = 'store_sales'", days: 365}
---
# It has no values until the campaign has run, with 50 buyers in its hold-out alone.
tag: predicted_sensitivity
display: {zh: 营销敏感度（预测）, en: Predicted sensitivity}
description: 跟进消息使到店购买的概率提高多少。How much the follow-up raises the probability of a store purchase.
level: business
category: 预测
owner: marketing
schedule: '0 3 * * *'
uplift: {table: retail_order, where: "source = 'store_sales'", horizon: 14, campaign: follow_up}
