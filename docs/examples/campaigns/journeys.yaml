# Two journeys with coupons and tracked links. `tagma up --demo` fills the pools `booking_offer` and
# `birthday_gift`, applies this file after clinic.yaml, and starts them. The channel sends nothing,
# and the bookings, clicks and responses are simulated.
channel: simulated_sms
title: 模拟短信 | Simulated SMS
kind: sandbox
settings: {sms: mainland, sign_name: 示例医美, real_coupons: true}
cost: 0.045
---
table: abandoned_bookings
kind: events
display: {zh: 未完成的预约（模拟）, en: Abandoned bookings (simulated)}
time: abandoned_at
timezone: UTC
identifiers: {crm_id: crm_id, unionid: unionid, openid: openid, external_userid: external_userid}
columns: {booking_id: text, project: text, price: 'decimal(12,2)', abandoned_at: timestamp}
column_display:
  booking_id: {zh: 预约单号, en: Booking ID}
  project: {zh: 项目, en: Treatment}
  price: {zh: 价格, en: Price}
  abandoned_at: {zh: 中断时间, en: Abandoned at}
---
campaign: abandoned_booking
title: 预约召回 | Abandoned booking
start: {event: {table: abandoned_bookings, key: booking_id}}
audience: segment('reachable')
confirm_above: 1000
holdout: 20
goal: {table: simulated_responses, where: "campaign = 'abandoned_booking'", value: amount, within: 7d}
steps:
  - id: offer
    send:
      channel: simulated_sms
      variants:
        - name: coupon
          content:
            text: "您的{{ event.project }}预约还差一步，凭券码 {{ coupon('booking_offer') }} 立减 100 元：{{ link('https://clinic.example.com/book', booking=event.booking_id) }} 拒收请回复R"
        - name: reminder
          content:
            text: "您的预约还差一步：{{ link('https://clinic.example.com/book') }} 拒收请回复R"
  - id: clicked
    wait_for: {click: offer, timeout: 2d, then: pause}
  - id: price
    branch: [{name: 高价 High value, event: "price >= 3000", if: consultant IS NOT NULL, then: call}]
    next: end
  - id: call
    task:
      purpose: marketing
      assignee: consultant
      reason: "预约{{ event.project }}未完成，两天内没有点击短信"
      due: 1d
    next: end
  - id: pause
    wait: 1d
  - id: last_call
    send:
      channel: simulated_sms
      content: {text: "您看过的{{ event.project }}本周还有名额。拒收请回复R"}
---
campaign: birthday
title: 生日礼 | Birthday
start: {once: true}
audience: days_until_anniversary(birthday) BETWEEN 4 AND 45 AND segment('reachable')
holdout: 20
goal: {table: simulated_responses, where: "campaign = 'birthday'", value: amount, within: 45d}
steps:
  - id: gift
    send:
      channel: simulated_sms
      content:
        text: "生日将至，凭券码 {{ coupon('birthday_gift') }} 可领一次补水护理：{{ link('https://clinic.example.com/birthday') }} 拒收请回复R"
  - id: soon
    wait_until: {tag: birthday, before: 3d, yearly: true, time: "10:00"}
  - id: reminder
    send:
      channel: simulated_sms
      content: {text: "提前祝您生日快乐！您的生日礼还在等您来领。拒收请回复R"}
