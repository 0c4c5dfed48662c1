# Saved analyses, and a dashboard of them. Apply this file with or after the campaigns.
view: treatment_revenue
display: {zh: 治疗收入, en: Treatment revenue}
events:
  metrics: [purchase.sales, purchase.net_sales]
  days: 30
  compare: true
---
view: revenue_by_category
display: {zh: 各类项目每周收入, en: Weekly revenue by category}
events:
  metrics: [purchase.sales]
  period: week
  periods: 12
  split_column: category
  groups: 5
---
view: online_booking
display: {zh: 小程序预约转化, en: Online booking}
funnel: >-
  funnel_step(INTERVAL '7 days', miniapp_events, event = 'view', event = 'consult', event = 'book',
  where => ts >= now() - INTERVAL '90 days')
---
view: repeat_treatments
display: {zh: 复诊留存, en: Repeat treatments}
retention:
  first: EXISTS (SELECT 1 FROM purchase)
  period: month
  periods: 6
---
view: clinic_dashboard
display: {zh: 医美经营看板, en: Clinic performance}
tiles:
  - {segment: second_visit, width: 4}
  - {segment: no_show_rebook, width: 4}
  - {segment: care_first, width: 4}
  - {view: treatment_revenue}
  - {view: revenue_by_category}
  - {view: online_booking}
  - {view: repeat_treatments}
  - {campaign: wake_up, height: 1}
  - {campaign: retain, height: 1}
