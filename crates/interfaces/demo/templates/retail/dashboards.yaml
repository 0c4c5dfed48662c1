# Saved analyses, and a dashboard of them. Apply this file with or after the campaigns.
view: retail_revenue
display: {zh: 销售额, en: Revenue}
events:
  metrics: [retail_order.sales, retail_order.net_sales]
  days: 30
  compare: true
---
view: revenue_by_store
display: {zh: 各门店每周销售额, en: Weekly revenue by store}
events:
  rows: EXISTS (SELECT 1 FROM retail_order WHERE source = 'store_sales')
  metrics: [retail_order.sales]
  period: week
  periods: 12
  split_column: store
---
view: online_conversion
display: {zh: 线上转化, en: Online conversion}
funnel: >-
  funnel_step(INTERVAL '7 days', online_events, event = 'view', event = 'cart', event = 'order',
  where => ts >= now() - INTERVAL '90 days')
---
view: store_repurchase
display: {zh: 门店复购, en: Repeat purchases in stores}
retention:
  first: EXISTS (SELECT 1 FROM retail_order WHERE source = 'store_sales')
  period: month
  periods: 6
---
view: retail_dashboard
display: {zh: 零售经营看板, en: Retail performance}
tiles:
  - {segment: high_value, width: 4}
  - {segment: high_value_lapsing, width: 4}
  - {segment: online_only, width: 4}
  - {view: retail_revenue}
  - {view: revenue_by_store}
  - {view: online_conversion}
  - {view: store_repurchase}
  - {campaign: follow_up, height: 1}
  - {campaign: online_to_store, height: 1}
