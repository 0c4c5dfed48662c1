# Activity in the WeChat mini-program.
tag: last_online_at
kind: timestamp
level: derived
category: 线上/活跃
owner: miniapp-team
sensitivity: internal
display: {zh: 最近小程序访问, en: Last online}
description: 最近一次使用小程序的时间。Time of the latest mini-program use.
sql: SELECT oneid, max(ts) AS value FROM miniapp_events GROUP BY oneid
---
tag: online_days_30d
kind: int
level: derived
category: 线上/活跃
owner: miniapp-team
sensitivity: internal
display: {zh: 近30天活跃天数, en: Days online in 30 days}
description: 最近 30 天使用小程序的不同日期数。Distinct days of mini-program use in the last 30 days.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, count(DISTINCT CAST(ts AS DATE)) AS value
  FROM miniapp_events WHERE ts >= @as_of - INTERVAL '30 days' GROUP BY oneid
---
tag: online_actions_14d
kind: int
level: derived
category: 线上/意向
owner: miniapp-team
sensitivity: internal
display: {zh: 近14天浏览咨询次数, en: Actions online in 14 days}
description: 最近 14 天浏览、搜索和咨询项目的次数。Number of views, searches and inquiries in the last 14 days.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, count(*) AS value
  FROM miniapp_events
  WHERE event IN ('view', 'search', 'consult') AND ts >= @as_of - INTERVAL '14 days'
  GROUP BY oneid
---
tag: online_consults
kind: int
level: derived
category: 线上/意向
owner: miniapp-team
sensitivity: internal
display: {zh: 线上咨询次数, en: Questions online}
description: 在小程序里咨询过的次数。Number of inquiries in the mini-program.
sql: SELECT oneid, count(*) AS value FROM miniapp_events WHERE event = 'consult' GROUP BY oneid
---
tag: online_interest
kind: category
level: derived
category: 线上/意向
owner: miniapp-team
sensitivity: sensitive
display: {zh: 线上关注项目, en: Interest online}
description: 最近 90 天在小程序看得最多的项目；次数相同取最近看过的。Treatment with the most mini-program activity in the last 90 days.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, project AS value
  FROM (
    SELECT oneid, project,
           row_number() OVER (PARTITION BY oneid
                              ORDER BY count(*) DESC, max(ts) DESC, project) AS place
    FROM miniapp_events
    WHERE project IS NOT NULL AND ts >= @as_of - INTERVAL '90 days'
    GROUP BY oneid, project
  ) ranked
  WHERE place = 1
---
tag: seen_then_bought
kind: int
level: derived
category: 线上/转化
owner: growth-data
sensitivity: internal
display: {zh: 线上看过后到店成交次数, en: Seen online then bought}
description: 治疗前 14 天内在小程序看过或搜过同一项目的治疗次数。Number of treatments that were viewed or searched for online in the preceding 14 days.
timezone: Asia/Shanghai
sql: |
  SELECT v.oneid, count(DISTINCT v.visit_id) AS value
  FROM purchase v
  JOIN miniapp_events e ON e.oneid = v.oneid AND e.project = v.project
  WHERE NOT v.is_refund AND e.event IN ('view', 'search')
    AND e.ts < v.ts AND e.ts >= v.ts - INTERVAL '14 days'
  GROUP BY v.oneid
---
tag: unused_coupon_on
kind: date
level: derived
category: 线上/优惠
owner: growth-data
sensitivity: internal
display: {zh: 未用券领取日, en: Coupon in hand}
description: 最近一次治疗之后领取、还没有用掉的优惠券的领取日期。Date of the latest coupon claimed since the last treatment.
timezone: Asia/Shanghai
sql: |
  SELECT e.oneid, CAST(max(e.ts) AS DATE) AS value
  FROM miniapp_events e
  LEFT JOIN (
    SELECT oneid, max(ts) AS last_at FROM purchase WHERE NOT is_refund GROUP BY oneid
  ) treated ON treated.oneid = e.oneid
  WHERE e.event = 'claim_coupon' AND (treated.last_at IS NULL OR e.ts > treated.last_at)
  GROUP BY e.oneid
---
tag: campaigns_joined
kind: int
level: derived
category: 线上/优惠
owner: growth-data
sensitivity: internal
display: {zh: 领券参与的活动数, en: Campaigns joined}
description: 领过优惠券的不同活动数。Number of distinct campaigns in which a coupon was claimed.
sql: |
  SELECT oneid, count(DISTINCT campaign) AS value
  FROM miniapp_events WHERE event = 'claim_coupon' GROUP BY oneid
---
tag: projects_shared
kind: int
level: derived
category: 线上/传播
owner: growth-data
sensitivity: internal
display: {zh: 分享过的项目数, en: Projects shared}
description: 分享给别人的不同项目数。Number of distinct treatments shared with others.
sql: |
  SELECT oneid, count(DISTINCT project) AS value
  FROM miniapp_events WHERE event = 'share' GROUP BY oneid
---
tag: active_slot
kind: category
level: derived
category: 线上/活跃
owner: miniapp-team
sensitivity: internal
display: {zh: 活跃时段, en: Time of day}
description: 使用小程序最多的时段，用来决定几点推送。Time of day with the most mini-program use, for scheduling messages.
values:
  - {value: 上午, display: {en: Morning}}
  - {value: 下午, display: {en: Afternoon}}
  - {value: 晚间, display: {en: Evening}}
timezone: Asia/Shanghai
sql: |
  SELECT oneid, slot AS value
  FROM (
    SELECT oneid, slot,
           row_number() OVER (PARTITION BY oneid ORDER BY count(*) DESC, slot) AS place
    FROM (
      SELECT oneid,
             CASE WHEN date_part('hour', ts) < 12 THEN '上午'
                  WHEN date_part('hour', ts) < 18 THEN '下午'
                  ELSE '晚间' END AS slot
      FROM miniapp_events
    ) events
    GROUP BY oneid, slot
  ) ranked
  WHERE place = 1
