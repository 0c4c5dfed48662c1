# Saved analyses, and a dashboard of them. Apply this file with or after the campaigns.
view: revenue
display: {zh: 销售额, en: Revenue}
events:
  metrics: [product_order.sales, product_order.net_sales]
  days: 30
  compare: true
---
view: revenue_by_category
display: {zh: 各品类每周销售额, en: Weekly revenue by category}
events:
  metrics: [product_order.sales]
  period: week
  periods: 12
  split_column: category
---
view: buyers
display: {zh: 每周下单人数, en: Weekly buyers}
events: {metrics: [product_order.buyers], period: week, periods: 12}
---
view: repurchase
display: {zh: 复购, en: Repeat purchases}
retention: {first: EXISTS (SELECT 1 FROM product_order), period: month, periods: 6}
---
view: beauty_dashboard
display: {zh: 美妆经营看板, en: Beauty performance}
tiles:
  - {segment: vip, width: 4}
  - {segment: vip_lookalikes, width: 4}
  - {segment: ready_to_buy, width: 4}
  - {view: revenue}
  - {view: revenue_by_category}
  - {view: buyers}
  - {view: repurchase}
  - {campaign: recommend_products, height: 1}
  - {campaign: invite_lookalikes, height: 1}
