# From skin type and preferences to recommendations and a lookalike score.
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
tag: age
display: {zh: 年龄, en: Age}
description: 会员档案中的年龄。The age in the member record.
level: base
category: 会员
owner: data
refresh: on_load
source: members.age
---
tag: city
display: {zh: 城市, en: City}
description: 常住城市。The city of residence.
level: base
category: 会员
owner: data
refresh: on_load
source: members.city
---
tag: signup_channel
display: {zh: 入会渠道, en: Sign-up channel}
description: 在哪里入会。Where the member signed up.
values:
  - {value: 直播, display: {en: Live stream}}
  - {value: 小程序, display: {en: Mini program}}
  - {value: 专柜, display: {en: Counter}}
level: base
category: 会员
owner: data
refresh: on_load
source: members.channel
---
tag: skin_type
display: {zh: 肤质, en: Skin type}
description: 最近一次测试的结果。The result of the latest skin test.
level: derived
category: 肌肤
owner: data
refresh: on_load
last: {table: skin_tests, column: skin_type, skip_blanks: true}
tests:
  - accepted: [干性, 油性, 敏感性, 混合性]
values:
  - {value: 干性, display: {en: Dry}}
  - {value: 混合性, display: {en: Combination}}
  - {value: 油性, display: {en: Oily}}
  - {value: 敏感性, display: {en: Sensitive}}
---
tag: skin_concern
display: {zh: 护肤诉求, en: Skin concern}
description: 最近一次测试中的首要诉求。The main concern in the latest skin test.
values:
  - {value: 保湿, display: {en: Hydration}}
  - {value: 控油, display: {en: Oil control}}
  - {value: 修护, display: {en: Repair}}
  - {value: 美白, display: {en: Brightening}}
level: derived
category: 肌肤
owner: data
refresh: on_load
last: {table: skin_tests, column: concern, skip_blanks: true}
---
tag: favorite_category
display: {zh: 偏好品类, en: Favorite category}
description: 消费金额最高的品类。The category with the highest spend.
values:
  - {value: 清洁, display: {en: Cleansers}}
  - {value: 精华, display: {en: Serums}}
  - {value: 乳霜, display: {en: Creams}}
  - {value: 面膜, display: {en: Masks}}
  - {value: 防晒, display: {en: Sunscreen}}
  - {value: 彩妆, display: {en: Make-up}}
level: derived
category: 偏好
owner: data
refresh: on_load
preference: {table: product_order, where: "coalesce(amount, 1) > 0.01", column: category, amount: net_amount}
---
tag: viewed_products
display: {zh: 常看商品, en: Viewed products}
description: 近 60 天浏览最多的三件商品。The three products viewed most in 60 days.
level: derived
category: 偏好
owner: data
refresh: on_load
preference: {table: product_views, days: 60, column: product, top: 3}
---
tag: views_60d
display: {zh: 近60天浏览次数, en: Views in 60 days}
description: 商品页的浏览次数。The number of product page views.
level: derived
category: 偏好
owner: data
refresh: on_load
aggregate: {table: product_views, days: 60, function: count, include_zero: true}
---
tag: spend_365d
display: {zh: 近一年消费, en: Spend in 365 days}
description: 扣除退款后的订单金额。Order amounts after refunds.
level: derived
category: 消费
owner: data
refresh: on_load
aggregate: {table: product_order, days: 365, function: sum, column: net_amount, include_zero: true}
---
tag: days_since_order
display: {zh: 距上次下单天数, en: Days since last order}
description: 没有订单的人没有值。People without an order have no value.
level: derived
category: 消费
owner: data
refresh: on_load
last: {table: product_order, value: days_since}
---
tag: next_products
display: {zh: 推荐商品, en: Next best products}
description: 最可能购买的三件未购商品。The three most likely products that were not bought yet.
level: business
category: 推荐
owner: marketing
schedule: '0 3 * * *'
recommend: {table: product_order, where: "coalesce(amount, 1) > 0.01", column: product, top: 3, tags: [skin_type, skin_concern]}
---
tag: next_product_pitch
display: {zh: 推荐语, en: Recommendation text}
description: 首选商品及理由，用于消息。The best product with its reason, for messages.
level: business
category: 推荐
owner: marketing
schedule: '0 3 * * *'
recommend:
  table: product_order
  where: coalesce(amount, 1) > 0.01
  column: product
  tags: [skin_type, skin_concern]
  reasons:
    purchase: 用过{because}的会员也常选{item}
    tag: 测试结果同为「{because}」的会员常选{item}
    default: 为您推荐{item}
---
tag: vip_similarity
display: {zh: 高价值相似度, en: Similarity to VIPs}
description: 分数越高，越像高价值会员。A higher score means more like the VIP members.
level: business
category: 推荐
owner: marketing
schedule: '0 3 * * *'
lookalike:
  source: segment('vip')
  tags: [age, city, signup_channel, skin_type, skin_concern, views_60d]
---
tag: predicted_potential
display: {zh: 高潜（预测）, en: Predicted potential}
description: 60 天内下单的概率。The probability of an order within 60 days.
level: business
category: 预测
owner: marketing
schedule: '0 3 * * *'
predict: {table: product_order, horizon: 60}
---
tag: predicted_churn
display: {zh: 流失预警（预测）, en: Predicted churn}
description: 已购会员 90 天内不再下单的概率。The probability that a customer places no order within 90 days.
level: business
category: 预测
owner: marketing
schedule: '0 3 * * *'
predict: {table: product_order, horizon: 90, negate: true, eligible: {table: product_order, days: 365}}
---
# It has no values until the campaign has run, with 50 buyers in its hold-out alone.
tag: predicted_sensitivity
display: {zh: 营销敏感度（预测）, en: Predicted sensitivity}
description: 推荐消息使下单的概率提高多少。How much the recommendation raises the probability of an order.
level: business
category: 预测
owner: marketing
schedule: '0 3 * * *'
uplift: {table: product_order, horizon: 14, campaign: recommend_products}
