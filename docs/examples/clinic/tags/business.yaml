# Business classifications based on other tags. Most use rules, where the first match sets the value;
# tags that need a join use SQL over `people`. Business thresholds are defined only in this file.
tag: age_band
kind: category
level: business
category: 基础属性/人口
owner: crm-data
sensitivity: internal
display: {zh: 年龄段, en: Age band}
description: 按生日计算的年龄段。Age band based on the date of birth.
timezone: Asia/Shanghai
rules:
  - when: birthday > today() - INTERVAL '25 years'
    value: '18-24'
  - when: birthday > today() - INTERVAL '31 years'
    value: '25-30'
  - when: birthday > today() - INTERVAL '41 years'
    value: '31-40'
  - when: birthday > today() - INTERVAL '51 years'
    value: '41-50'
  - when: birthday IS NOT NULL
    value: '51+'
---
tag: city_tier
kind: category
level: business
category: 基础属性/地域
owner: crm-data
sensitivity: public
display: {zh: 城市级别, en: City tier}
description: 常驻城市的级别，一线至三线。Tier of the customer's city.
values:
  - {value: 一线, display: {en: Tier 1}}
  - {value: 新一线, display: {en: New tier 1}}
  - {value: 二线, display: {en: Tier 2}}
  - {value: 三线, display: {en: Tier 3}}
sql: |
  SELECT p.oneid, c.city_tier AS value
  FROM people p
  JOIN (SELECT DISTINCT city, city_tier FROM stores) c ON c.city = p.city
---
tag: acquisition
kind: category
level: business
category: 来源/首触
owner: growth-data
sensitivity: internal
display: {zh: 获客类型, en: Acquisition}
description: 把来源渠道归为内容种草、本地平台、付费广告、转介绍和自然到店。First channel grouped by acquisition type.
values:
  - {value: 内容种草, display: {en: Social content}}
  - {value: 本地平台, display: {en: Local platforms}}
  - {value: 付费广告, display: {en: Paid ads}}
  - {value: 转介绍, display: {en: Referral}}
  - {value: 自然到店, display: {en: Walk-in}}
rules:
  - when: first_channel IN ('小红书', '抖音')
    value: 内容种草
  - when: first_channel IN ('美团', '大众点评')
    value: 本地平台
  - when: first_channel IN ('朋友圈广告', '百度')
    value: 付费广告
  - when: first_channel = '转介绍'
    value: 转介绍
  - when: first_channel IS NOT NULL
    value: 自然到店
---
tag: lifecycle
kind: category
concept: layer
level: business
category: 客户运营/生命周期
owner: growth-data
sensitivity: internal
display: {zh: 生命周期, en: Lifecycle}
description: 新客、活跃、流失预警、沉睡、流失；没有到店过的分为高潜和潜客。Lifecycle stage, from lead to churned.
values:
  - {value: 潜客, display: {en: Lead}}
  - {value: 高潜, display: {en: High potential}}
  - {value: 新客, display: {en: New}}
  - {value: 活跃, display: {en: Active}}
  - {value: 流失预警, display: {en: At risk}}
  - {value: 沉睡, display: {en: Dormant}}
  - {value: 流失, display: {en: Churned}}
timezone: Asia/Shanghai
rules:
  - when: recency IS NULL AND online_actions_14d >= 5
    value: 高潜
  - when: recency IS NULL
    value: 潜客
  - when: first_visit_on >= today() - INTERVAL '60 days'
    value: 新客
  - when: recency <= 90
    value: 活跃
  - when: recency <= 180
    value: 流失预警
  - when: recency <= 365
    value: 沉睡
  - when: recency > 365
    value: 流失
---
tag: rfm_class
kind: category
level: business
category: 客户运营/价值
owner: growth-data
sensitivity: internal
display: {zh: RFM 分层, en: RFM class}
description: 90 天内到店、一年 3 次、一年 5000 元三个门槛组成八类。Eight classes by recency and by frequency and spend in the last year.
values:
  - {value: 重要价值客户, display: {en: Champion}}
  - {value: 重要发展客户, display: {en: Recent big spender}}
  - {value: 重要保持客户, display: {en: Lapsed champion}}
  - {value: 重要挽留客户, display: {en: Lapsed big spender}}
  - {value: 一般价值客户, display: {en: Regular}}
  - {value: 一般发展客户, display: {en: Recent buyer}}
  - {value: 一般保持客户, display: {en: Lapsed regular}}
  - {value: 一般挽留客户, display: {en: Lapsed buyer}}
rules:
  - when: spend_365d >= 5000 AND recency <= 90 AND treatments_365d >= 3
    value: 重要价值客户
  - when: spend_365d >= 5000 AND recency <= 90
    value: 重要发展客户
  - when: spend_365d >= 5000 AND treatments_365d >= 3
    value: 重要保持客户
  - when: spend_365d >= 5000
    value: 重要挽留客户
  - when: recency <= 90 AND treatments_365d >= 3
    value: 一般价值客户
  - when: recency <= 90 AND lifetime_value IS NOT NULL
    value: 一般发展客户
  - when: treatments_365d >= 3
    value: 一般保持客户
  - when: lifetime_value IS NOT NULL
    value: 一般挽留客户
---
tag: value_tier
kind: category
level: business
category: 客户运营/价值
owner: growth-data
sensitivity: internal
display: {zh: 价值等级, en: Value tier}
description: 累计净消费加储值余额：3 万元钻石，1 万元黄金，3 千元白银。Tier by net spend plus prepaid balance.
values:
  - {value: 普通, display: {en: Standard}}
  - {value: 白银, display: {en: Silver}}
  - {value: 黄金, display: {en: Gold}}
  - {value: 钻石, display: {en: Diamond}}
rules:
  - when: coalesce(lifetime_value, 0) + coalesce(stored_value, 0) >= 30000
    value: 钻石
  - when: coalesce(lifetime_value, 0) + coalesce(stored_value, 0) >= 10000
    value: 黄金
  - when: coalesce(lifetime_value, 0) + coalesce(stored_value, 0) >= 3000
    value: 白银
  - when: lifetime_value IS NOT NULL OR stored_value IS NOT NULL
    value: 普通
---
tag: spending_power
kind: category
level: business
category: 客户运营/价值
owner: growth-data
sensitivity: sensitive
display: {zh: 消费能力, en: Spending power}
description: 由最高单笔、次均消费和会员等级判断的消费档次。Spending level based on highest payment, average payment and membership level.
values:
  - {value: 低, display: {en: Low}}
  - {value: 中, display: {en: Medium}}
  - {value: 高, display: {en: High}}
  - {value: 奢, display: {en: Luxury}}
rules:
  - when: highest_ticket >= 9000 OR member_level = '黑金'
    value: 奢
  - when: average_ticket >= 2500 OR member_level = '金卡'
    value: 高
  - when: average_ticket >= 800 OR member_level = '银卡'
    value: 中
  - when: highest_ticket IS NOT NULL OR member_level IS NOT NULL
    value: 低
---
tag: loyalty
kind: category
level: business
category: 客户运营/忠诚
owner: growth-data
sensitivity: internal
display: {zh: 复购分层, en: Loyalty}
description: 只来过一天为一次客；来过 5 天且做过 3 种项目为忠诚客；其余为复购客。One-time, repeat or loyal customer.
values:
  - {value: 一次客, display: {en: One-time}}
  - {value: 复购客, display: {en: Repeat}}
  - {value: 忠诚客, display: {en: Loyal}}
rules:
  - when: visit_days = 1
    value: 一次客
  - when: visit_days >= 5 AND projects_tried >= 3
    value: 忠诚客
  - when: visit_days >= 2
    value: 复购客
---
tag: marketing_sensitivity
kind: category
level: business
category: 客户运营/营销
owner: growth-data
sensitivity: internal
display: {zh: 营销敏感度, en: Marketing sensitivity}
description: 大促和优惠券在多大程度上影响她的购买。Responsiveness to campaigns and coupons.
values:
  - {value: 低, display: {en: Low}}
  - {value: 中, display: {en: Medium}}
  - {value: 高, display: {en: High}}
rules:
  - when: noted_price_sensitive OR campaign_share >= 0.5 OR coupon_share >= 0.1
    value: 高
  - when: campaigns_joined > 0 OR campaign_share > 0 OR coupon_share > 0
    value: 中
  - when: noted_price_sensitive IS NOT NULL OR campaign_share IS NOT NULL OR campaigns_joined IS NOT NULL
    value: 低
---
tag: churn_risk
kind: category
level: business
category: 客户运营/流失
owner: growth-data
sensitivity: internal
display: {zh: 流失风险, en: Churn risk}
description: 与她自己的到店节奏相比晚了多少，以及消费是否下滑、是否反复取消。Risk based on the customer's usual visit interval, spend trend and cancellations.
values:
  - {value: 低, display: {en: Low}}
  - {value: 中, display: {en: Medium}}
  - {value: 高, display: {en: High}}
rules:
  - when: recency > 3 * coalesce(visit_interval_days, 90)
    value: 高
  - when: recency IS NOT NULL AND cancelled_since_visit >= 2
    value: 高
  - when: recency > 2 * coalesce(visit_interval_days, 90) OR spend_growth < 0.5
    value: 中
  - when: recency IS NOT NULL
    value: 低
---
tag: contact_channel
kind: category
level: business
category: 触达/渠道
owner: private-domain
sensitivity: internal
display: {zh: 首选触达渠道, en: Contact channel}
description: 拒绝营销的人为不可营销；其余依次为企业微信、小程序、短信。Preferred marketing channel, or a value that marks an opt-out.
values:
  - {value: 企业微信, display: {en: WeCom}}
  - {value: 小程序, display: {en: Mini-program}}
  - {value: 短信, display: {en: SMS}}
  - {value: 不可营销, display: {en: Opted out}}
timezone: Asia/Shanghai
rules:
  - when: marketing_consent = FALSE
    value: 不可营销
  - when: wecom_friend
    value: 企业微信
  - when: last_online_at >= now() - INTERVAL '30 days'
    value: 小程序
  - when: marketing_consent
    value: 短信
---
tag: wecom_relation
kind: category
level: business
category: 服务/企业微信
owner: private-domain
sensitivity: internal
display: {zh: 私域关系, en: WeCom relation}
description: 与顾问的亲疏：亲密、一般、冷淡，或已删除。Level of engagement with the consultant on WeCom.
values:
  - {value: 亲密, display: {en: Close}}
  - {value: 一般, display: {en: Regular}}
  - {value: 冷淡, display: {en: Distant}}
  - {value: 已删除, display: {en: Removed}}
timezone: Asia/Shanghai
rules:
  - when: wecom_friend = FALSE
    value: 已删除
  - when: wecom_messages_30d >= 10
    value: 亲密
  - when: wecom_last_chat_on >= today() - INTERVAL '30 days'
    value: 一般
  - when: wecom_added_on >= today() - INTERVAL '30 days'
    value: 一般
  - when: wecom_friend
    value: 冷淡
---
tag: reliability
kind: category
level: business
category: 预约/守约
owner: store-operations
sensitivity: internal
display: {zh: 守约分层, en: Reliability}
description: 由履约率和近一年爽约次数判断，高爽约者预约时收定金。Appointment reliability; frequent no-shows pay a deposit.
values:
  - {value: 守约, display: {en: Reliable}}
  - {value: 偶有爽约, display: {en: Occasional no-shows}}
  - {value: 高爽约, display: {en: Frequent no-shows}}
rules:
  - when: no_shows_365d >= 3 OR show_rate < 0.3
    value: 高爽约
  - when: no_shows_365d >= 1 OR show_rate < 0.8
    value: 偶有爽约
  - when: show_rate IS NOT NULL
    value: 守约
---
tag: online_activity
kind: category
level: business
category: 线上/活跃
owner: miniapp-team
sensitivity: internal
display: {zh: 线上活跃度, en: Activity online}
description: 近 30 天 3 天以上为高，来过为中，半年内来过为低，否则静默。Activity level based on days of mini-program use.
values:
  - {value: 静默, display: {en: Silent}}
  - {value: 低, display: {en: Low}}
  - {value: 中, display: {en: Medium}}
  - {value: 高, display: {en: High}}
timezone: Asia/Shanghai
rules:
  - when: online_days_30d >= 3
    value: 高
  - when: online_days_30d >= 1
    value: 中
  - when: last_online_at >= now() - INTERVAL '180 days'
    value: 低
  - when: last_online_at IS NOT NULL
    value: 静默
---
tag: service_risk
kind: bool
level: business
category: 服务/满意度
owner: customer-care
sensitivity: internal
display: {zh: 服务风险, en: Service risk}
description: 最近评分不超过 3 分、60 天内退过款或退款率过半的人，先服务后营销。Whether a low rating or refunds call for customer care before marketing.
timezone: Asia/Shanghai
sql: |
  SELECT oneid,
         coalesce(last_rating <= 3, false)
           OR coalesce(last_refund_on >= today() - INTERVAL '60 days', false)
           OR coalesce(refund_share >= 0.5, false) AS value
  FROM people WHERE recency IS NOT NULL
---
tag: suggested_category
kind: category
level: business
category: 项目/推荐
owner: medical-data
sensitivity: sensitive
display: {zh: 推荐品类, en: Suggested category}
description: 线上关注而没有主做的品类优先，其次按主消费品类搭配，敏感肌从护理开始。Treatment category to recommend next.
values:
  - {value: 注射, display: {en: Injections}}
  - {value: 光电, display: {en: Laser and light}}
  - {value: 皮肤护理, display: {en: Skin care}}
  - {value: 脱毛, display: {en: Hair removal}}
  - {value: 微整, display: {en: Minor procedures}}
sql: |
  SELECT p.oneid,
         CASE WHEN i.category <> p.main_category THEN i.category
              WHEN p.main_category = '光电' THEN '注射'
              WHEN p.main_category IS NOT NULL THEN '光电'
              WHEN p.skin_type = '敏感性' THEN '皮肤护理'
              ELSE i.category END AS value
  FROM people p
  LEFT JOIN projects i ON i.project = p.online_interest
