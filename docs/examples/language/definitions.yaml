# Definitions that the segment language examples need in addition to the clinic definitions.
# The table is loaded from the files that `prepare.sh` writes.
table: events
kind: events
time: at
event: event
timezone: Asia/Shanghai
identifiers: {crm_id: crm_id, phone: phone, openid: openid, unionid: unionid}
columns:
  at: timestamp
  event: text                  # view, pay, refund
  project: text
  amount: 'decimal(12,2)'
---
tag: age
kind: int
level: derived
category: 基础属性/人口
owner: crm-data
sensitivity: sensitive
display: {zh: 年龄, en: Age}
description: 按生日计算的周岁。Age in completed years.
timezone: Asia/Shanghai
sql: |
  SELECT oneid,
         CAST(date_part('year', today()) - date_part('year', birthday) AS BIGINT)
           - CASE WHEN date_part('month', today()) * 100 + date_part('day', today())
                       < date_part('month', birthday) * 100 + date_part('day', birthday)
                  THEN 1 ELSE 0 END AS value
  FROM people WHERE birthday IS NOT NULL
---
tag: interests
kind: set
level: derived
category: 线上/意向
owner: miniapp-team
sensitivity: sensitive
display: {zh: 兴趣, en: Interests}
description: 在小程序关注过的项目归为几类兴趣。Interest groups derived from the treatments browsed online.
sql: |
  SELECT e.oneid,
         CASE WHEN j.project IN ('光子嫩肤', '皮秒祛斑') THEN 'suncare'
              WHEN j.category = '皮肤护理' THEN 'skincare'
              WHEN j.category = '光电' THEN 'lifting'
              WHEN j.category = '注射' THEN 'injection'
              ELSE 'body' END AS value
  FROM miniapp_events e
  JOIN projects j ON j.project = e.project
---
tag: last_order
kind: date
level: derived
category: 消费/时间
owner: growth-data
sensitivity: internal
display: {zh: 最近消费日, en: Last order}
description: 最近一次到店付款的日期。Date of the latest store payment.
timezone: Asia/Shanghai
sql: SELECT oneid, CAST(max(ts) AS DATE) AS value FROM events WHERE event = 'pay' GROUP BY oneid
---
segment: churned
display: {zh: 已流失, en: Churned}
owner: growth
description: 一年以上没有到店的客户。Customers who have not visited for more than a year.
expr: lifecycle = '流失'
