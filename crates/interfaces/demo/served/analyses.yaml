# Saved analyses and a dashboard of the served demo, besides those of the clinic template.
view: view_book_visit
display: {zh: 浏览 → 预约 → 到店, en: View → book → visit}
description: 在小程序浏览项目后，两周内预约并到店治疗。People who viewed a treatment, then booked and had one within two weeks.
funnel: >-
  funnel_step(INTERVAL '14 days', miniapp_events, event = 'view',
  EXISTS (SELECT 1 FROM appointments),
  EXISTS (SELECT 1 FROM purchase),
  where => ts >= now() - INTERVAL '90 days')
breakdown: [acquisition]
---
view: after_search
display: {zh: 搜索之后的路径, en: Paths after a search}
paths:
  path: >-
    path_step(3, miniapp_events, event = 'search', gap => INTERVAL '30 minutes', repeats => 'merge',
    where => ts >= now() - INTERVAL '90 days')
---
view: visitors_by_city_tier
display: {zh: 每周到店人数（按城市级别）, en: Weekly visitors by city tier}
events:
  metrics: [purchase.buyers]
  period: week
  periods: 12
  split_tag: city_tier
---
view: online_visitors
display: {zh: 小程序访客, en: Mini-program visitors}
events:
  rows: EXISTS (SELECT 1 FROM miniapp_events)
  measure: people
  days: 30
  compare: true
---
view: monthly_revenue
display: {zh: 每月治疗收入, en: Monthly treatment revenue}
events:
  metrics: [purchase.sales, purchase.net_sales]
  period: month
  periods: 12
  compare: true
---
view: growth_dashboard
display: {zh: 客户增长看板, en: Customer growth}
description: 从线上浏览到到店，再到复购。From browsing online to the first visit and beyond.
tiles:
  - {segment: reachable, width: 4}
  - {segment: first_visit_offer, width: 4}
  - {segment: second_visit, width: 4}
  - {view: view_book_visit}
  - {tag_trend: lifecycle}
  - {view: online_visitors}
  - {view: visitors_by_city_tier}
  - {view: monthly_revenue}
  - {view: after_search}
  - {campaign: convert, height: 1}
  - {campaign: activate, height: 1}
