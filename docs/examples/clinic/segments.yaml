# Twelve marketing audiences and two shared segments that they use.
segment: reachable
display: {zh: 可触达, en: Reachable}
owner: private-domain
description: 有授权且有渠道可以联系的人。People who have a contact channel and have not opted out of marketing.
expr: contact_channel IN ('企业微信', '小程序', '短信')
---
segment: care_first
display: {zh: 先服务后营销, en: Care first}
owner: customer-care
description: 不满意或刚退过款的客户，由客服先回访，营销一律避开。Dissatisfied or recently refunded customers, excluded from marketing.
expr: service_risk OR satisfaction < 3
---
segment: second_visit
display: {zh: 新客二次到店, en: Second visit}
owner: growth
description: 只来过一次、一周到一个半月前的新客，还没有约下一次。New customers with one visit and no new booking.
expr: |
  lifecycle = '新客' AND visit_days = 1 AND recency BETWEEN 7 AND 45
  AND next_appointment_at IS NULL AND NOT segment('care_first')
---
segment: first_visit_offer
display: {zh: 高潜首单转化, en: First visit offer}
owner: growth
description: 半年内认识、从未到店，看过项目后一周内咨询却没有预约，或意向明显。High-potential leads who made an inquiry but did not book, or show clear intent.
timezone: Asia/Shanghai
expr: |
  lifecycle = '高潜' AND first_touch_on >= today() - INTERVAL '180 days'
  AND (online_consults >= 3 OR wecom_intent = '高意向'
       OR funnel_step(INTERVAL '7 days', miniapp_events,
                      event IN ('view', 'search'), event = 'consult', event = 'book') = 2)
---
segment: seen_online_bought_in_store
display: {zh: 线上种草到店成交, en: 'Saw it online, bought in store'}
owner: growth
description: 在小程序看过项目后两周内到店做了它，最近 90 天做过治疗，线上仍然活跃。Customers who bought a treatment after viewing it online and are still active online.
timezone: Asia/Shanghai
expr: |
  seen_then_bought >= 1 AND online_activity IN ('高', '中')
  AND EXISTS (SELECT 1 FROM purchase WHERE ts >= now() - INTERVAL '90 days')
---
segment: wake_valuable
display: {zh: 沉睡高价值唤醒, en: Wake valuable sleepers}
owner: growth
description: 半年到一年没有来的黄金和钻石客户，可以触达。Reachable gold and diamond customers whose last visit was 6 to 12 months ago.
expr: |
  lifecycle = '沉睡' AND value_tier IN ('黄金', '钻石')
  AND segment('reachable') AND NOT segment('care_first')
---
segment: keep_at_risk
display: {zh: 流失预警挽留, en: Keep those at risk}
owner: growth
description: 三到六个月没来、晚于自己节奏、半年消费下滑的重要或忠诚客户。Important or loyal customers who are overdue and spent less than in the previous six months.
timezone: Asia/Shanghai
expr: |
  lifecycle = '流失预警' AND churn_risk IN ('高', '中')
  AND (rfm_class LIKE '重要%' OR loyalty = '忠诚客')
  AND growth((SELECT sum(amount) FROM purchase
                WHERE ts >= now() - INTERVAL '180 days'),
             (SELECT sum(amount) FROM purchase
                WHERE ts >= now() - INTERVAL '360 days' AND ts < now() - INTERVAL '180 days')) < 1
---
segment: cycle_due
display: {zh: 周期复购提醒, en: Session due}
owner: store-operations
description: 主做项目一周内到期或刚过期两周、没有预约、有顾问可以提醒。Customers who are due for their main treatment and have no booking.
expr: |
  cycle_due_days BETWEEN -14 AND 7 AND consultant IS NOT NULL
  AND NOT EXISTS (SELECT 1 FROM appointments
                  WHERE status IN ('已确认', '已改期') AND appointment_time >= now())
---
segment: no_show_rebook
display: {zh: 爽约召回, en: Rebook no-shows}
owner: store-operations
description: 两个月内爽约、还没有改约、平时并不常爽约的人。Usually reliable customers who recently missed an appointment and have not rebooked.
timezone: Asia/Shanghai
expr: |
  last_no_show_on >= today() - INTERVAL '60 days' AND next_appointment_at IS NULL
  AND reliability <> '高爽约'
---
segment: idle_balance
display: {zh: 储值与余次激活, en: Idle balance}
owner: store-operations
description: 储值 1000 元以上或有疗程余次，却两个月没有来；留一成对照组不发。Customers with prepaid credit or sessions and no recent visit, excluding a 10% control group.
expr: |
  (stored_value >= 1000 OR sessions_left > 0) AND recency > 60
  AND NOT sample(percent => 10, seed => 618)
---
segment: coupon_reminder
display: {zh: 持券未用催用, en: Coupon reminder}
owner: growth
description: 最近 30 天领了券，之后没有预约或付款、看重优惠、晚上活跃，适合晚间推送。People with an unused recent coupon who are active in the evening.
timezone: Asia/Shanghai
expr: |
  unused_coupon_on >= today() - INTERVAL '30 days'
  AND marketing_sensitivity IN ('高', '中') AND active_slot = '晚间'
  AND NOT sequence('(?1).*(?2)', miniapp_events, event = 'claim_coupon', event IN ('book', 'pay'),
                   where => ts >= now() - INTERVAL '30 days')
---
segment: lifting_upsell
display: {zh: 抗衰升单, en: Lifting upsell}
owner: growth
description: 31 至 50 岁、消费能力高、没做过高端抗衰的大城市女性。Women aged 31 to 50 with high spending power and no lifting treatment yet.
expr: |
  gender = 'female' AND age_band IN ('31-40', '41-50') AND city_tier IN ('一线', '新一线')
  AND spending_power IN ('高', '奢') AND suggested_category = '光电'
  AND NOT has_any(projects_had, '热玛吉', '超声炮', '线雕提升')
---
segment: platform_to_wecom
display: {zh: 平台客转私域, en: Platform to WeCom}
owner: private-domain
description: 从美团、大众点评来的客户，一年内治疗两次以上，还没有加顾问。Repeat customers from local platforms who are not WeCom contacts.
timezone: Asia/Shanghai
expr: |
  (acquisition = '本地平台' OR booking_way = '美团') AND wecom_relation IS NULL
  AND (SELECT count(*) FROM purchase WHERE ts >= now() - INTERVAL '365 days') >= 2
---
segment: bring_a_friend
display: {zh: 老带新, en: Bring a friend}
owner: growth
description: 满意的忠诚客户，分享过项目，或者是累计消费最高的一成。Loyal, satisfied customers who are likely to refer others.
expr: |
  loyalty = '忠诚客' AND satisfaction >= 4.2
  AND (projects_shared > 0 OR top(lifetime_value, percent => 10))
