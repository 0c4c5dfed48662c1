# A profile template for each of the five classes of members who have visited. They apply after
# `complaint` and before `customer` in templates.yaml.
template: new_member
display: {zh: 新客, en: New member}
priority: 11
when: lifecycle = '新客'
sections:
  - heading: 首次体验 | First experience
    tags: [first_visit_on, first_channel, main_project, last_rating]
    tables: [visits]
  - heading: 促成复购 | Second visit
    tags: [predicted_potential, next_treatment_pitch, next_appointment_at, online_interest]
    segments: [second_visit]
  - heading: 客户 | Customer details
    tags: [gender, age_band, city, member_level, value_tier]
---
template: active_member
display: {zh: 活跃会员, en: Active member}
priority: 12
when: lifecycle = '活跃'
sections:
  - heading: 今天谈什么 | Talking points
    tags: [main_project, cycle_due_days, sessions_left, next_treatments]
    segments: [cycle_due, lifting_upsell, bring_a_friend]
  - heading: 价值 | Value
    tags: [spend_365d, spend_growth, average_ticket, loyalty]
    tables: [appointments, visits]
  - heading: 客户 | Customer details
    tags: [gender, age_band, city, member_level, value_tier]
---
template: at_risk_member
display: {zh: 流失预警会员, en: At-risk member}
priority: 13
when: lifecycle = '流失预警'
sections:
  - heading: 预警信号 | Warning signs
    tags: [churn_risk, predicted_churn, recency, visit_interval_days, cancelled_since_visit, satisfaction]
    tables: [appointments]
    segments: [keep_at_risk, no_show_rebook]
  - heading: 怎么联系 | Contact details
    tags: [consultant, contact_channel, wecom_relation, marketing_consent]
  - heading: 客户 | Customer details
    tags: [gender, age_band, city, member_level, value_tier]
---
template: dormant_member
display: {zh: 沉睡会员, en: Dormant member}
priority: 14
when: lifecycle = '沉睡'
sections:
  - heading: 回店理由 | Reasons to return
    tags: [stored_value, sessions_left, marketing_sensitivity, predicted_sensitivity, next_treatment_pitch]
    tables: [miniapp_events]
    segments: [wake_valuable, idle_balance]
  - heading: 怎么联系 | Contact details
    tags: [consultant, contact_channel, wecom_relation, marketing_consent]
  - heading: 客户 | Customer details
    tags: [gender, age_band, city, member_level, value_tier]
---
template: lost_member
display: {zh: 流失会员, en: Lost member}
priority: 15
when: lifecycle = '流失'
sections:
  - heading: 过往 | History
    tags: [recency, lifetime_value, projects_had, last_rating, last_refund_on]
    tables: [visits]
  - heading: 怎么联系 | Contact details
    tags: [consultant, contact_channel, wecom_relation, marketing_consent]
  - heading: 客户 | Customer details
    tags: [gender, age_band, city, member_level, value_tier]
