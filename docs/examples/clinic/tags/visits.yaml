# Store activity: dates, frequency, spend and treatments. Not every point of sale reports to the
# visits table, so completed appointments also count as visits, and the CRM provides a member's
# last purchase date. `purchase` (events.yaml) has a row for each treatment and each refund.
tag: first_visit_on
kind: date
level: derived
category: 消费/时间
owner: growth-data
sensitivity: internal
display: {zh: 首次到店治疗日, en: First visit}
description: 第一次治疗、完成预约或入会消费的日期。Date of the first treatment, completed appointment or purchase as a member.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, min(day) AS value
  FROM (
    SELECT oneid, CAST(ts AS DATE) AS day FROM purchase WHERE NOT is_refund
    UNION ALL
    SELECT oneid, CAST(ts AS DATE) AS day FROM appointments WHERE status = '已完成'
    UNION ALL
    SELECT oneid, register_date AS day FROM crm_members WHERE last_purchase_date IS NOT NULL
  ) came
  GROUP BY oneid
---
tag: recency
kind: int
level: derived
category: 消费/RFM
owner: growth-data
sensitivity: internal
display: {zh: 距上次到店天数, en: Recency}
description: 距最近一次治疗、完成预约或会员消费的天数。Days since the last treatment, completed appointment or purchase as a member.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, days_between(max(day), @as_of) AS value
  FROM (
    SELECT oneid, CAST(ts AS DATE) AS day FROM purchase WHERE NOT is_refund
    UNION ALL
    SELECT oneid, CAST(ts AS DATE) AS day FROM appointments WHERE status = '已完成'
    UNION ALL
    SELECT oneid, last_purchase_date AS day FROM crm_members
  ) came
  GROUP BY oneid
---
tag: visit_days
kind: int
level: derived
category: 消费/频次
owner: growth-data
sensitivity: internal
display: {zh: 累计到店天数, en: Days of visits}
description: 有治疗或完成预约的不同日期数。Distinct days with a treatment or a completed appointment.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, count(DISTINCT day) AS value
  FROM (
    SELECT oneid, CAST(ts AS DATE) AS day FROM purchase WHERE NOT is_refund
    UNION ALL
    SELECT oneid, CAST(ts AS DATE) AS day FROM appointments WHERE status = '已完成'
  ) came
  GROUP BY oneid
---
tag: treatments_365d
kind: int
level: derived
category: 消费/RFM
owner: growth-data
sensitivity: internal
display: {zh: 近一年治疗次数, en: Treatments in a year}
description: 最近 365 天的治疗次数；有消费记录而近一年没有治疗的人为 0。Number of treatments in the last 365 days; 0 for customers with only earlier visits.
timezone: Asia/Shanghai
sql: |
  SELECT came.oneid, coalesce(treated.treatments, 0) AS value
  FROM (SELECT oneid FROM visits GROUP BY oneid) came
  LEFT JOIN (
    SELECT oneid, count(*) AS treatments
    FROM purchase WHERE NOT is_refund AND ts >= @as_of - INTERVAL '365 days' GROUP BY oneid
  ) treated ON treated.oneid = came.oneid
---
tag: lifetime_value
kind: decimal(18,2)
level: derived
category: 消费/价值
owner: growth-data
sensitivity: sensitive
display: {zh: 累计净消费, en: Lifetime value}
description: 全部治疗实付减去退款（元）。Total paid for treatments minus refunds, in yuan.
sql: SELECT oneid, sum(net_amount) AS value FROM purchase GROUP BY oneid
---
tag: spend_365d
kind: decimal(18,2)
level: derived
category: 消费/RFM
owner: growth-data
sensitivity: sensitive
display: {zh: 近一年实付, en: Spend in a year}
description: 最近 365 天治疗实付金额（元），不扣退款。Amount paid for treatments in the last 365 days, before refunds.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, sum(amount) AS value
  FROM purchase WHERE NOT is_refund AND ts >= @as_of - INTERVAL '365 days' GROUP BY oneid
---
tag: spend_growth
kind: decimal(9,2)
level: derived
category: 消费/趋势
owner: growth-data
sensitivity: internal
display: {zh: 季度消费环比, en: Spend growth}
description: 最近 90 天实付与此前 90 天实付之比。Spend in the last 90 days divided by spend in the previous 90 days.
timezone: Asia/Shanghai
sql: |
  SELECT oneid,
         round(coalesce(sum(amount) FILTER (WHERE ts >= @as_of - INTERVAL '90 days'), 0)
               / sum(amount) FILTER (WHERE ts < @as_of - INTERVAL '90 days'), 2) AS value
  FROM purchase WHERE NOT is_refund AND ts >= @as_of - INTERVAL '180 days' GROUP BY oneid
---
tag: average_ticket
kind: decimal(12,2)
level: derived
category: 消费/价值
owner: growth-data
sensitivity: sensitive
display: {zh: 次均消费, en: Average ticket}
description: 每个治疗日的平均实付（元）。Average amount paid per treatment day, in yuan.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, round(sum(amount) / count(DISTINCT CAST(ts AS DATE)), 2) AS value
  FROM purchase WHERE NOT is_refund GROUP BY oneid
---
tag: highest_ticket
kind: decimal(12,2)
level: derived
category: 消费/价值
owner: growth-data
sensitivity: sensitive
display: {zh: 最高单笔消费, en: Highest ticket}
description: 单个项目最高实付（元）。Maximum amount paid for one treatment.
sql: SELECT oneid, max(amount) AS value FROM purchase WHERE NOT is_refund GROUP BY oneid
---
tag: visit_interval_days
kind: int
level: derived
category: 消费/频次
owner: growth-data
sensitivity: internal
display: {zh: 平均到店间隔, en: Days between visits}
description: 两次治疗之间的平均天数；只来过一次的人没有值。Average days between treatments; no value for customers with one visit.
timezone: Asia/Shanghai
sql: |
  SELECT oneid,
         floor(days_between(min(ts), max(ts)) / (count(DISTINCT CAST(ts AS DATE)) - 1)) AS value
  FROM purchase WHERE NOT is_refund GROUP BY oneid
---
tag: coupon_share
kind: decimal(5,4)
level: derived
category: 消费/优惠
owner: growth-data
sensitivity: internal
display: {zh: 优惠券抵扣占比, en: Coupon share}
description: 优惠券抵扣占原价的比例。Coupon discounts as a fraction of the list price.
tests:
  - range: {min: 0, max: 1}
sql: |
  SELECT oneid, round(coalesce(sum(coupon_amount), 0) / sum(list_price), 4) AS value
  FROM purchase WHERE NOT is_refund GROUP BY oneid
---
tag: campaign_share
kind: decimal(5,4)
level: derived
category: 消费/优惠
owner: growth-data
sensitivity: internal
display: {zh: 大促消费占比, en: Campaign share}
description: 在女神节、618、双11 等活动中购买的治疗占比。Fraction of treatments bought during campaigns.
tests:
  - range: {min: 0, max: 1}
sql: |
  SELECT oneid, round(count(campaign) / count(*), 4) AS value
  FROM purchase WHERE NOT is_refund GROUP BY oneid
---
tag: last_refund_on
kind: date
level: derived
category: 服务/退款
owner: customer-care
sensitivity: internal
display: {zh: 最近退款日, en: Last refund}
description: 最近一次退款的日期。Date of the latest refund.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, CAST(max(ts) AS DATE) AS value
  FROM purchase WHERE is_refund OR refund > 0 GROUP BY oneid
---
tag: refund_share
kind: decimal(6,4)
level: derived
category: 服务/退款
owner: customer-care
sensitivity: internal
display: {zh: 退款率, en: Refund share}
description: 退款笔数与治疗次数之比。Refunds per treatment.
sql: |
  SELECT oneid,
         round(count(*) FILTER (WHERE is_refund OR refund > 0)
               / count(*) FILTER (WHERE NOT is_refund), 4) AS value
  FROM purchase GROUP BY oneid
---
tag: satisfaction
kind: decimal(3,2)
level: derived
category: 服务/满意度
owner: customer-care
sensitivity: internal
display: {zh: 平均满意度, en: Satisfaction}
description: 治疗后评分的平均值，1 至 5 分。Average rating, from 1 to 5.
tests:
  - range: {min: 1, max: 5}
sql: |
  SELECT oneid, round(avg(satisfaction), 2) AS value
  FROM visits WHERE satisfaction IS NOT NULL GROUP BY oneid
---
tag: last_rating
kind: int
level: derived
category: 服务/满意度
owner: customer-care
sensitivity: internal
display: {zh: 最近一次评分, en: Last rating}
description: 最近一次治疗评分，1 至 5 分。Latest rating, from 1 to 5.
tests:
  - range: {min: 1, max: 5}
timezone: Asia/Shanghai
sql: |
  SELECT oneid, last_value(satisfaction ORDER BY ts, visit_id) AS value
  FROM visits WHERE satisfaction IS NOT NULL GROUP BY oneid
---
tag: main_project
kind: category
level: derived
category: 项目/偏好
owner: medical-data
sensitivity: sensitive
display: {zh: 主做项目, en: Main project}
description: 做得最多的项目；次数相同取最近做过的。Most frequent treatment; ties go to the most recent.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, project AS value
  FROM (
    SELECT oneid, project,
           row_number() OVER (PARTITION BY oneid
                              ORDER BY count(*) DESC, max(ts) DESC, project) AS place
    FROM purchase WHERE NOT is_refund GROUP BY oneid, project
  ) ranked
  WHERE place = 1
---
tag: main_category
kind: category
level: derived
category: 项目/偏好
owner: medical-data
sensitivity: sensitive
display: {zh: 主消费品类, en: Main category}
description: 实付金额最高的项目品类。Treatment category with the highest spend.
values:
  - {value: 注射, display: {en: Injections}}
  - {value: 光电, display: {en: Laser and light}}
  - {value: 皮肤护理, display: {en: Skin care}}
  - {value: 脱毛, display: {en: Hair removal}}
  - {value: 微整, display: {en: Minor procedures}}
sql: |
  SELECT oneid, category AS value
  FROM (
    SELECT oneid, category,
           row_number() OVER (PARTITION BY oneid ORDER BY sum(amount) DESC, category) AS place
    FROM purchase WHERE NOT is_refund GROUP BY oneid, category
  ) ranked
  WHERE place = 1
---
tag: projects_tried
kind: int
level: derived
category: 项目/偏好
owner: medical-data
sensitivity: internal
display: {zh: 体验过的项目数, en: Projects tried}
description: 做过的不同项目数量。Number of distinct treatments received.
sql: |
  SELECT oneid, count(DISTINCT project) AS value
  FROM purchase WHERE NOT is_refund GROUP BY oneid
---
tag: projects_had
kind: set
level: derived
category: 项目/偏好
owner: medical-data
sensitivity: sensitive
display: {zh: 做过的项目, en: Projects had}
description: 做过的全部项目。All treatments received.
sql: SELECT oneid, project AS value FROM purchase WHERE NOT is_refund
---
tag: cycle_due_days
kind: int
level: derived
category: 项目/周期
owner: medical-data
sensitivity: internal
display: {zh: 距下次治疗天数, en: Days until due}
description: 主做项目按周期还有几天该做下一次；负数为已过期。Days until the next session of the main treatment; negative if overdue.
timezone: Asia/Shanghai
sql: |
  SELECT v.oneid, max(j.cycle_days) - days_between(max(v.ts), @as_of) AS value
  FROM purchase v
  JOIN people p ON p.oneid = v.oneid
  JOIN projects j ON j.project = p.main_project
  WHERE NOT v.is_refund AND v.project = p.main_project
  GROUP BY v.oneid
