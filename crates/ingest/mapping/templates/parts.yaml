# The parts of every project template, written against concepts. A part reads only earlier ones.
#
# | Notation | Meaning |
# | --- | --- |
# | `$(KEY)` | A value of industries.yaml |
# | `${KEY}`, `${KEY|OTHER}` | An event, its column, a concept's tag or an earlier part; the first that exists |
# | `needs`, `unless` | The map applies only with, or without, that input |
# | `{either: [A, B]}` | The first that has its inputs, with the keys beside `either` |
# | `{zh: A, en: B}` | The text in the requested language, except under `display` |
#
# An item of a list that lacks an input is omitted. Otherwise the whole part is left out.
tag: member_name
display: {zh: 姓名, en: Name}
description:
  zh: 显示客户时使用的姓名。
  en: The name by which the customer is shown.
level: base
category: {zh: 会员, en: Members}
refresh: on_load
kind: text
text: name
either:
  - unless: ${members.name}
    sql: |-
      SELECT oneid, nullif(trim(concat_ws(' ', ${members.first_name}, ${members.last_name})), '') AS value
      FROM ${members}
  - source: ${members}.${members.name}
---
tag: marketing_consent
display: {zh: 营销授权, en: Marketing consent}
description:
  zh: 是否明确同意接收营销信息。未填写的人没有值。
  en: Whether the customer has clearly agreed to marketing. A blank gives no value.
level: base
category: {zh: 会员, en: Members}
refresh: on_load
kind: bool
sql: |-
  SELECT oneid, replace(replace(lower(trim(CAST(${members.consent} AS VARCHAR))), '_', ' '), '-', ' ') IN
    (${agreeing_values}) AS value
  FROM ${members}
---
tag: balance
concept: balance
display: {zh: 储值余额, en: Stored-value balance}
description: {zh: 取自会员档案。, en: From the member list.}
level: base
category: {zh: 会员, en: Members}
refresh: on_load
source: ${members}.${members.balance}
---
tag: remaining_sessions
concept: remaining_sessions
display: {zh: 剩余次数, en: Remaining sessions}
description: {zh: 取自会员档案。, en: From the member list.}
level: base
category: {zh: 会员, en: Members}
refresh: on_load
source: ${members}.${members.remaining_sessions}
---
tag: consultant
concept: consultant
display: {zh: 顾问, en: Consultant}
description: {zh: 取自会员档案。, en: From the member list.}
level: base
category: {zh: 会员, en: Members}
refresh: on_load
source: ${members}.${members.consultant}
---
tag: home_store
concept: home_store
display: {zh: 归属门店, en: Home store}
description: {zh: 取自会员档案。, en: From the member list.}
level: base
category: {zh: 会员, en: Members}
refresh: on_load
source: ${members}.${members.home_store}
---
tag: member_level
concept: member_level
display: {zh: 会员等级, en: Member level}
description: {zh: 取自会员档案。, en: From the member list.}
level: base
category: {zh: 会员, en: Members}
refresh: on_load
source: ${members}.${members.member_level}
---
tag: joined_on
concept: joined_on
display: {zh: 入会日期, en: Joined on}
description: {zh: 取自会员档案。, en: From the member list.}
level: base
category: {zh: 会员, en: Members}
refresh: on_load
source: ${members}.${members.joined_on}
---
tag: gender
concept: gender
display: {zh: 性别, en: Gender}
description: {zh: 取自会员档案。, en: From the member list.}
level: base
category: {zh: 会员, en: Members}
refresh: on_load
source: ${members}.${members.gender}
---
tag: birthday
concept: birthday
display: {zh: 生日, en: Birthday}
description: {zh: 取自会员档案。, en: From the member list.}
level: base
category: {zh: 会员, en: Members}
refresh: on_load
sensitivity: sensitive
source: ${members}.${members.birthday}
---
tag: task_owner
display: {zh: 跟进人, en: Task owner}
description:
  zh: 任务分配给此人。没有值的客户，任务对所有员工可见。
  en: Tasks go to this user. Without a value, all staff see the task.
level: business
category: {zh: 会员, en: Members}
unless: ${consultant|home_store}
needs: ${purchase}
manual: true
---
tag: first_purchase
display: {zh: 首次付款, en: First purchase}
description:
  zh: 第一次付款的日期。
  en: The day of the first payment.
level: derived
category: {zh: 消费, en: Spending}
refresh: on_load
first: {table: "${purchase}", value: date}
---
tag: last_visit
display: {zh: 最近$(visit_zh), en: Last visit}
description:
  zh: 依据到店记录；没有则依据划扣，再没有则依据付款。
  en: By the visits, or else by the services given, or else by the payments.
level: derived
category: {zh: 消费, en: Spending}
refresh: on_load
concept: last_visit
last: {table: "${visit}", value: date}
---
tag: visits_365d
display: {zh: 近一年$(visit_zh)次数, en: Visits in 365 days}
description:
  zh: 与最近$(visit_zh)的依据相同。
  en: By the same records as the last visit.
level: derived
category: {zh: 消费, en: Spending}
refresh: on_load
aggregate: {table: "${visit}", days: 365, function: count, include_zero: true}
---
tag: total_spend
display: {zh: 累计消费, en: Total spend}
description:
  zh: 全部付款，已扣除退款。
  en: All payments, after refunds.
level: derived
category: {zh: 消费, en: Spending}
refresh: on_load
aggregate: {table: "${purchase}", function: sum, column: "${purchase.amount}", include_zero: true}
---
tag: spend_365d
display: {zh: 近一年消费, en: Spend in 365 days}
description:
  zh: 近 365 天的付款，已扣除退款。
  en: The payments of 365 days, after refunds.
level: derived
category: {zh: 消费, en: Spending}
refresh: on_load
aggregate: {table: "${purchase}", days: 365, function: sum, column: "${purchase.amount}", include_zero: true}
---
tag: spending_class
display: {zh: RFM 分类, en: RFM class}
description:
  zh: “重要”指近一年消费排在前两成；“价值”和“发展”指 $(active_days) 天内付过款。
  en: Champions and big spenders are the top fifth by the spend of a year. Lapsed means no payment for over $(active_days) days.
level: business
category: {zh: 分层, en: Layers}
refresh: on_load
rfm: {table: "${purchase}", amount: "${purchase.amount}", days: 365, recency: $(active_days), monetary: p80}
values:
  - {value: 重要价值客户, display: {zh: 重要价值客户, en: Champion}}
  - {value: 重要发展客户, display: {zh: 重要发展客户, en: Recent big spender}}
  - {value: 重要保持客户, display: {zh: 重要保持客户, en: Lapsed champion}}
  - {value: 重要挽留客户, display: {zh: 重要挽留客户, en: Lapsed big spender}}
  - {value: 一般价值客户, display: {zh: 一般价值客户, en: Regular}}
  - {value: 一般发展客户, display: {zh: 一般发展客户, en: Recent buyer}}
  - {value: 一般保持客户, display: {zh: 一般保持客户, en: Lapsed regular}}
  - {value: 一般挽留客户, display: {zh: 一般挽留客户, en: Lapsed buyer}}
---
tag: favorite_product
display: {zh: 最常选的$(item_zh), en: Favorite $(item_en)}
description:
  zh: 次数最多的$(item_zh)，不含赠品、充值和运费。
  en: The most frequent $(item_en). Gifts, top-ups and shipping do not count.
level: derived
category: {zh: 消费, en: Spending}
refresh: on_load
sensitivity: $(sensitivity)
preference:
  either:
    - {table: "${consumption}", column: "${consumption.product}", where: "${consumption.is_product}"}
    - {table: "${purchase}", column: "${purchase.product}", where: "${purchase.is_product}"}
---
tag: next_offer
display: {zh: 推荐$(item_zh), en: Next offer}
description:
  zh: 相似客户最常选的$(item_zh)，不含赠品、充值和运费。
  en: The $(item_en) that similar customers choose most. It is never a gift, a top-up or shipping.
level: business
category: {zh: 推荐与预测, en: Predictions}
refresh: on_load
concept: next_offer
sensitivity: $(sensitivity)
recommend:
  either:
    - {table: "${consumption}", column: "${consumption.product}", where: "${consumption.is_product}", include_bought: true}
    - {table: "${purchase}", column: "${purchase.product}", where: "${purchase.is_product}", include_bought: true}
---
tag: favorite_category
display: {zh: 最常选的分类, en: Favorite category}
description:
  zh: 次数最多的分类，不含赠品、充值和运费。
  en: The most frequent category. Gifts, top-ups and shipping do not count.
level: derived
category: {zh: 消费, en: Spending}
refresh: on_load
sensitivity: $(sensitivity)
preference:
  either:
    - {table: "${consumption}", column: "${consumption.category}", where: "${consumption.is_product}"}
    - {table: "${purchase}", column: "${purchase.category}", where: "${purchase.is_product}"}
---
tag: chosen_categories
display: {zh: 选过的分类, en: Categories chosen}
description:
  zh: 用于圈选选过某个分类、却没选过另一个分类的客户。
  en: For audiences of the customers who have chosen one category and not another.
level: derived
category: {zh: 消费, en: Spending}
refresh: on_load
sensitivity: $(sensitivity)
preference:
  top: 100
  either:
    - {table: "${consumption}", column: "${consumption.category}", where: "${consumption.is_product}"}
    - {table: "${purchase}", column: "${purchase.category}", where: "${purchase.is_product}"}
---
tag: next_category
display: {zh: 跨品类推荐, en: Next category}
description:
  zh: 客户还没选过的分类中，相似客户最常选的一个。
  en: Of the categories that the customer has not chosen yet, the one that similar customers choose most.
level: business
category: {zh: 推荐与预测, en: Predictions}
refresh: on_load
sensitivity: $(sensitivity)
recommend:
  either:
    - {table: "${consumption}", column: "${consumption.category}", where: "${consumption.is_product}"}
    - {table: "${purchase}", column: "${purchase.category}", where: "${purchase.is_product}"}
---
tag: customer_layer
concept: layer
display: {zh: 客户分层, en: Customer layer}
description:
  either:
    - needs: ${balance}
      zh: 取第一条符合的：新客 $(new_days) 天内首次付款；高潜储值余额不少于 $(balance)；活跃 $(active_days) 天内$(visit_zh)；流失预警 $(lapse_days) 天内$(visit_zh)；其余付过款的为沉睡，没付过款的会员为未消费。
      en: >-
        The first that applies: new customers first paid within $(new_days) days, high potential has a balance of at least
        $(balance), active customers visited within $(active_days) days, those at risk within $(lapse_days), all other buyers are dormant,
        and the remaining members have never paid.
    - zh: 取第一条符合的：新客 $(new_days) 天内首次付款；高潜近一年消费排在前两成且近期付过款；活跃 $(active_days) 天内$(visit_zh)；流失预警 $(lapse_days) 天内$(visit_zh)；其余付过款的为沉睡，没付过款的会员为未消费。
      en: >-
        The first that applies: new customers first paid within $(new_days) days, high potential is a recent buyer in the top fifth
        by spend, active customers visited within $(active_days) days, those at risk within $(lapse_days), all other buyers are dormant,
        and the remaining members have never paid.
level: business
category: {zh: 分层, en: Layers}
refresh: on_load
needs: ${first_purchase}
kind: category
rules:
  - when: ${first_purchase} >= today() - INTERVAL '$(new_days - 1) days'
    value: 新客
  - when:
      either:
        - ${balance} >= $(balance)
        - ${spending_class} IN ('重要价值客户', '重要发展客户')
    value: 高潜
  - when: ${last_visit} >= today() - INTERVAL '$(active_days - 1) days'
    value: 活跃
  - when: ${last_visit} >= today() - INTERVAL '$(lapse_days - 1) days'
    value: 流失预警
  - when: ${first_purchase} IS NOT NULL
    value: 沉睡
  - when: EXISTS (SELECT 1 FROM ${members})
    value: 未消费
values:
  - {value: 新客, display: {zh: 新客, en: New}}
  - {value: 高潜, display: {zh: 高潜, en: High potential}}
  - {value: 活跃, display: {zh: 活跃, en: Active}}
  - {value: 流失预警, display: {zh: 流失预警, en: At risk}}
  - {value: 沉睡, display: {zh: 沉睡, en: Dormant}}
  - {value: 未消费, display: {zh: 未消费, en: Never paid}}
---
tag: predicted_potential
display: {zh: 购买概率, en: Chance of a purchase}
description:
  zh: $(horizon) 天内付款的概率。
  en: The probability of a payment within $(horizon) days.
level: business
category: {zh: 推荐与预测, en: Predictions}
schedule: '0 3 * * *'
predict: {table: "${purchase}", horizon: $(horizon)}
---
tag: predicted_churn
display: {zh: 流失概率, en: Chance of churn}
description:
  zh: 近一年来过的客户 $(horizon) 天内不再$(visit_zh)的概率。
  en: The probability that a customer of the last year does not visit within $(horizon) days.
level: business
category: {zh: 推荐与预测, en: Predictions}
schedule: '0 3 * * *'
predict: {table: "${visit}", horizon: $(horizon), negate: true, eligible: {table: "${visit}", days: 365}}
---
segment: layer_new
display: {zh: 新客, en: New customers}
expr: ${layer} = '${layer.新客}'
---
segment: layer_high_potential
display: {zh: 高潜, en: High-potential customers}
expr: ${layer} = '${layer.高潜}'
---
segment: layer_active
display: {zh: 活跃, en: Active customers}
expr: ${layer} = '${layer.活跃}'
---
segment: layer_at_risk
display: {zh: 流失预警, en: Customers at risk}
expr: ${layer} = '${layer.流失预警}'
---
segment: layer_dormant
display: {zh: 沉睡, en: Dormant customers}
expr: ${layer} = '${layer.沉睡}'
---
segment: layer_never_paid
display: {zh: 未消费, en: Members who have never paid}
needs: ${members}
expr: ${layer} = '${layer.未消费}'
---
segment: unused_sessions
display: {zh: 有剩余次数但久未$(visit_zh), en: Sessions left but absent}
description: {zh: 还有剩余次数，但 $(active_days) 天没有$(visit_zh)。, en: "Has sessions left, and no visit for $(active_days) days."}
expr: ${remaining_sessions} >= 1 AND NOT ${last_visit} >= today() - INTERVAL '$(active_days - 1) days'
---
# It fits all customers, so any other matching template comes first.
template: member_overview
display: {zh: 客户概览, en: Customer overview}
priority: 1000
needs: ${purchase}
sections:
  - heading: {zh: 消费, en: Spending}
    tags: ["${total_spend}", "${spend_365d}", "${visits_365d}", "${first_purchase}", "${favorite_product}", "${spending_class}"]
  - heading: {zh: 跟进, en: Follow-up}
    tags: ["${layer}", "${last_visit}", "${next_offer}", "${consultant|task_owner}", "${marketing_consent}"]
  - heading: {zh: 卡项, en: Holdings}
    tags: ["${balance}", "${remaining_sessions}", "${sessions_expiry}"]
  - heading: {zh: 会员, en: Membership}
    tags: ["${member_level}", "${home_store}", "${joined_on}", "${gender}"]
---
view: sales_30d
display:
  either:
    - {needs: "${consumption}", zh: 现金业绩, en: Cash sales}
    - {zh: 销售额, en: Sales}
needs: ${purchase.amount}
events: {metrics: ["${purchase}.sales"], days: 30, compare: true}
---
view: consumed_30d
display: {zh: 消耗业绩, en: Value of services given}
needs: ${consumption.amount}
events: {metrics: ["${consumption}.consumed"], days: 30, compare: true}
---
view: visits_30d
display: {zh: $(visit_zh)人次, en: Visits}
events: {metrics: ["${visit}.count"], days: 30, compare: true}
---
view: no_show_rate_30d
display: {zh: 爽约率, en: No-show rate}
needs: ${booking.no_show}
events: {metrics: ["${booking}.no_show_rate"], days: 30, compare: true}
---
view: sales_by_store
display:
  either:
    - {needs: "${consumption}", zh: 各门店每周现金业绩, en: Weekly cash sales by store}
    - {zh: 各门店每周销售额, en: Weekly sales by store}
needs: ${purchase.amount}
events: {metrics: ["${purchase}.sales"], period: week, periods: 12, split_column: "${purchase.store}"}
---
view: sales_by_category
display:
  either:
    - {needs: "${consumption}", zh: 各分类每周现金业绩, en: Weekly cash sales by category}
    - {zh: 各分类每周销售额, en: Weekly sales by category}
needs: ${purchase.amount}
events: {metrics: ["${purchase}.sales"], period: week, periods: 12, split_column: "${purchase.category}"}
---
view: return_visits
display: {zh: 每月回头客, en: Return visits by month}
retention: {first: "EXISTS (SELECT 1 FROM ${visit})", period: month, periods: 6}
---
view: business_dashboard
display: {zh: 经营看板, en: Business performance}
tiles:
  - {view: "${sales_30d}"}
  - {view: "${consumed_30d}"}
  - {view: "${visits_30d}"}
  - {view: "${no_show_rate_30d}"}
  - {segment: "${layer_new}", width: 4}
  - {segment: "${layer_high_potential}", width: 4}
  - {segment: "${layer_active}", width: 4}
  - {segment: "${layer_at_risk}", width: 4}
  - {segment: "${layer_dormant}", width: 4}
  - {segment: "${layer_never_paid}", width: 4}
  - {segment: "${unused_sessions}", width: 4}
  - {view: "${sales_by_store}"}
  - {view: "${sales_by_category}"}
  - {view: "${return_visits}"}
---
# Each morning, a campaign assigns tasks for the customers who have come into its layer.
campaign: welcome_new
title: {zh: 新客回访, en: Welcome new customers}
audience:
  either:
    - segment('${layer_new}') AND ${marketing_consent}
    - segment('${layer_new}')
start: {schedule: "0 9 * * *"}
reentry: never
holdout: 10
goal: {table: "${purchase}", within: 30d}
steps:
  - task:
      purpose: marketing
      assignee: ${consultant|home_store|task_owner}
      reason: {zh: "新客：询问首次体验，邀请再次$(visit_zh)", en: "New customer: ask about the first visit, and invite to a second"}
      text:
        either:
          - zh: "您好，感谢您的光临！这次体验还满意吗？{% if ${next_offer} %}推荐您试试{{ ${next_offer} }}。{% endif %}"
            en: "Thank you for coming! How did you like it?{% if ${next_offer} %} You might like {{ ${next_offer} }}.{% endif %}"
          - {zh: "您好，感谢您的光临！这次体验还满意吗？", en: "Thank you for coming! How did you like it?"}
      due: 3d
---
campaign: grow_high_potential
title: {zh: 高潜转化, en: Grow high-potential customers}
audience:
  either:
    - segment('${layer_high_potential}') AND ${marketing_consent}
    - segment('${layer_high_potential}')
start: {schedule: "0 9 * * *"}
reentry: 60d
holdout: 10
goal: {table: "${purchase}", within: 30d}
steps:
  - task:
      purpose: marketing
      assignee: ${consultant|home_store|task_owner}
      reason: {zh: "高潜客户：推荐适合的$(item_zh)", en: "High potential: suggest a suitable $(item_en)"}
      text:
        either:
          - zh: "您好，我们为您准备了专属方案，方便聊聊吗？{% if ${next_offer} %}推荐您试试{{ ${next_offer} }}。{% endif %}"
            en: "We have put together a plan for you. Do you have a moment?{% if ${next_offer} %} You might like {{ ${next_offer} }}.{% endif %}"
          - {zh: "您好，我们为您准备了专属方案，方便聊聊吗？", en: "We have put together a plan for you. Do you have a moment?"}
      due: 3d
---
campaign: keep_active
title: {zh: 活跃维护, en: Keep active customers}
audience:
  either:
    - segment('${layer_active}') AND ${marketing_consent}
    - segment('${layer_active}')
start: {schedule: "0 9 * * *"}
reentry: 90d
holdout: 10
goal: {table: "${purchase}", within: 30d}
steps:
  - task:
      purpose: marketing
      assignee: ${consultant|home_store|task_owner}
      reason: {zh: "活跃客户：致谢，并约好下一次", en: "Active customer: say thank you, and arrange the next visit"}
      text:
        either:
          - zh: "您好，感谢您一直以来的支持！{% if ${next_offer} %}推荐您试试{{ ${next_offer} }}。{% endif %}"
            en: "Thank you for being with us!{% if ${next_offer} %} You might like {{ ${next_offer} }}.{% endif %}"
          - {zh: "您好，感谢您一直以来的支持！", en: "Thank you for being with us!"}
      due: 7d
---
campaign: retain_at_risk
title: {zh: 流失挽留, en: Retain customers at risk}
audience:
  either:
    - segment('${layer_at_risk}') AND ${marketing_consent}
    - segment('${layer_at_risk}')
start: {schedule: "0 9 * * *"}
reentry: $(active_days)d
holdout: 10
goal: {table: "${purchase}", within: 30d}
steps:
  - task:
      purpose: marketing
      assignee: ${consultant|home_store|task_owner}
      reason: {zh: "已有 $(active_days) 天以上没有$(visit_zh)：了解原因，邀请回来", en: "No visit for $(active_days) days or more: ask why, and invite back"}
      text:
        either:
          - zh: "您好，有段时间没见到您了，最近方便过来吗？{% if ${next_offer} %}推荐您试试{{ ${next_offer} }}。{% endif %}"
            en: "We have not seen you for a while. Would you like to come by?{% if ${next_offer} %} You might like {{ ${next_offer} }}.{% endif %}"
          - {zh: "您好，有段时间没见到您了，最近方便过来吗？", en: "We have not seen you for a while. Would you like to come by?"}
      due: 7d
---
campaign: wake_dormant
title: {zh: 沉睡唤醒, en: Wake dormant customers}
audience:
  either:
    - segment('${layer_dormant}') AND ${marketing_consent}
    - segment('${layer_dormant}')
start: {schedule: "0 9 * * *"}
reentry: 180d
holdout: 10
goal: {table: "${purchase}", within: 30d}
steps:
  - task:
      purpose: marketing
      assignee: ${consultant|home_store|task_owner}
      reason: {zh: "已有 $(lapse_days) 天以上没有$(visit_zh)：邀请回来", en: "No visit for $(lapse_days) days or more: invite back"}
      text:
        either:
          - zh: "您好，好久不见，欢迎您回来看看！{% if ${next_offer} %}推荐您试试{{ ${next_offer} }}。{% endif %}"
            en: "It has been a long time, and we would love to see you again!{% if ${next_offer} %} You might like {{ ${next_offer} }}.{% endif %}"
          - {zh: "您好，好久不见，欢迎您回来看看！", en: "It has been a long time, and we would love to see you again!"}
      due: 7d
