# Profile templates. The matching template with the lowest priority number is used.
template: complaint
priority: 10
when: segment('care_first')
display: {zh: 先服务后营销, en: Care first}
owner: customer-care
description: 不满意或刚退过款的客户：客服回访前要看的。Information for customer care before a follow-up call.
sections:
  - heading: 发生了什么 | What happened
    tags: [last_rating, satisfaction, last_refund_on, refund_share, no_shows_365d]
    tables: [visits]
  - heading: 怎么联系 | Contact details
    tags: [consultant, contact_channel, wecom_relation, wecom_last_chat_on]
  - heading: 她是谁 | Customer details
    tags: [gender, age_band, city, member_level, value_tier, lifetime_value]
---
template: customer
priority: 20
when: visit_days > 0
display: {zh: 到店客户, en: Customer}
owner: store-operations
description: 来过的客户：顾问接待前要看的。Information for the consultant before a visit.
sections:
  - heading: 今天谈什么 | Talking points
    tags: [main_project, cycle_due_days, sessions_left, stored_value, suggested_category]
  - heading: 预约与到店 | Appointments and visits
    tags: [next_appointment_at, recency, visit_days, reliability]
    tables: [appointments, visits]
  - heading: 她是谁 | Customer details
    tags: [gender, age_band, city, skin_type, member_level, lifecycle, value_tier]
  - heading: 可以参加 | Eligible offers
    segments: [cycle_due, idle_balance, coupon_reminder, lifting_upsell, bring_a_friend]
---
template: lead
priority: 30
display: {zh: 潜客, en: Lead}
owner: growth
description: 还没有来过的人：只有线上的足迹。Online activity of a person who has not visited yet.
sections:
  - heading: 她在看什么 | Online interests
    tags: [online_interest, online_consults, online_activity, active_slot, last_online_at]
    tables: [miniapp_events]
  - heading: 从哪里来 | Acquisition
    tags: [first_channel, first_touch_on, acquisition, contact_channel]
    segments: [first_visit_offer, coupon_reminder]
