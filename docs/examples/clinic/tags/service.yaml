# Booking behaviour and contact with the consultant.
tag: show_rate
kind: decimal(5,4)
level: derived
category: 预约/守约
owner: store-operations
sensitivity: internal
display: {zh: 履约率, en: Show rate}
description: 已完成的预约占已完成、已取消和爽约的比例。Completed appointments as a fraction of completed, cancelled and missed appointments.
tests:
  - range: {min: 0, max: 1}
sql: |
  SELECT oneid, round(count(*) FILTER (WHERE status = '已完成') / count(*), 4) AS value
  FROM appointments WHERE status IN ('已完成', '已取消', '爽约') GROUP BY oneid
---
tag: no_shows_365d
kind: int
level: derived
category: 预约/守约
owner: store-operations
sensitivity: internal
display: {zh: 近一年爽约次数, en: No-shows in a year}
description: 最近 365 天没有到场的预约数。Number of missed appointments in the last 365 days.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, count(*) AS value
  FROM appointments
  WHERE status = '爽约' AND appointment_time >= @as_of - INTERVAL '365 days'
  GROUP BY oneid
---
tag: last_no_show_on
kind: date
level: derived
category: 预约/守约
owner: store-operations
sensitivity: internal
display: {zh: 最近爽约日, en: Last no-show}
description: 最近一次爽约的日期。Date of the latest missed appointment.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, CAST(max(appointment_time) AS DATE) AS value
  FROM appointments WHERE status = '爽约' GROUP BY oneid
---
tag: cancelled_since_visit
kind: int
level: derived
category: 预约/守约
owner: store-operations
sensitivity: internal
display: {zh: 上次到店后取消次数, en: Cancelled since the last visit}
description: 最近一次完成预约之后取消或爽约的次数。Number of appointments cancelled or missed since the last completed one.
timezone: Asia/Shanghai
sql: |
  SELECT a.oneid, count(*) AS value
  FROM appointments a
  LEFT JOIN (
    SELECT oneid, max(ts) AS last_at FROM appointments WHERE status = '已完成' GROUP BY oneid
  ) came ON came.oneid = a.oneid
  WHERE a.status IN ('已取消', '爽约') AND (came.last_at IS NULL OR a.ts > came.last_at)
  GROUP BY a.oneid
---
tag: next_appointment_at
kind: timestamp
level: derived
category: 预约/待到店
owner: store-operations
sensitivity: internal
display: {zh: 下次预约时间, en: Next appointment}
description: 已确认或改期的最近一次未来预约。Time of the next confirmed or rescheduled appointment.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, min(appointment_time) AS value
  FROM appointments
  WHERE status IN ('已确认', '已改期') AND appointment_time >= @as_of
  GROUP BY oneid
---
tag: booking_way
kind: category
level: derived
category: 预约/习惯
owner: store-operations
sensitivity: internal
display: {zh: 常用预约方式, en: Booking way}
description: 最常用的预约渠道；次数相同取最近用过的。Most frequent booking channel; ties go to the most recent.
values:
  - {value: 小程序, display: {en: Mini program}}
  - {value: 企业微信, display: {en: WeCom}}
  - {value: 电话, display: {en: Phone}}
  - {value: 美团, display: {en: Meituan}}
  - {value: 到店, display: {en: In the store}}
timezone: Asia/Shanghai
sql: |
  SELECT oneid, booked_through AS value
  FROM (
    SELECT oneid, booked_through,
           row_number() OVER (PARTITION BY oneid
                              ORDER BY count(*) DESC, max(created_at) DESC, booked_through) AS place
    FROM appointments GROUP BY oneid, booked_through
  ) ranked
  WHERE place = 1
---
tag: wecom_added_on
kind: date
level: derived
category: 服务/企业微信
owner: private-domain
sensitivity: internal
display: {zh: 添加企微日期, en: Added on WeCom}
description: 顾问加上好友的日期。Date on which a consultant added the customer on WeCom.
timezone: Asia/Shanghai
sql: SELECT oneid, CAST(added_at AS DATE) AS value FROM wecom_contacts
---
tag: wecom_last_chat_on
kind: date
level: derived
category: 服务/企业微信
owner: private-domain
sensitivity: internal
display: {zh: 最近企微聊天日, en: Last chat on WeCom}
description: 与顾问最近一次聊天的日期。Date of the latest chat with the consultant.
timezone: Asia/Shanghai
sql: SELECT oneid, CAST(last_chat_at AS DATE) AS value FROM wecom_contacts
---
tag: wecom_messages_30d
kind: int
level: derived
category: 服务/企业微信
owner: private-domain
sensitivity: internal
display: {zh: 近30天企微消息数, en: WeCom messages in 30 days}
description: 最近 30 天她发来的消息数。Number of messages sent by the customer in the last 30 days.
source: wecom_contacts.messages_30d
---
tag: wecom_intent
kind: category
level: derived
category: 服务/企业微信
owner: private-domain
sensitivity: internal
display: {zh: 顾问判断意向, en: Intent noted}
description: 顾问在企业微信打的意向标签。Purchase intent noted by the consultant.
values:
  - {value: 高意向, display: {en: High intent}}
  - {value: 老客维护, display: {en: Existing customer}}
  - {value: 需回访, display: {en: Needs a follow-up}}
  - {value: 沉睡激活, display: {en: To reactivate}}
  - {value: 低意向, display: {en: Low intent}}
sql: |
  SELECT oneid,
         CASE WHEN contains(tags, '高意向') THEN '高意向'
              WHEN contains(tags, '老客维护') THEN '老客维护'
              WHEN contains(tags, '需回访') THEN '需回访'
              WHEN contains(tags, '沉睡激活') THEN '沉睡激活'
              WHEN contains(tags, '低意向') THEN '低意向' END AS value
  FROM wecom_contacts
---
tag: noted_price_sensitive
kind: bool
level: derived
category: 服务/企业微信
owner: private-domain
sensitivity: internal
display: {zh: 顾问标记价格敏感, en: Noted as price sensitive}
description: 顾问是否标记她看重价格。Whether the consultant marked the customer as price-sensitive.
sql: SELECT oneid, contains(tags, '价格敏感') AS value FROM wecom_contacts
