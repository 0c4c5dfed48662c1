# Saved analyses, and a dashboard of them. Apply this file with or after the campaigns.
# The tiles that read health data are shown only to users who are cleared for it.
view: revenue
display: {zh: 每月销售额, en: Monthly revenue}
events:
  metrics: [package_order.sales, package_order.net_sales]
  period: month
  periods: 12
  compare: true
---
view: revenue_by_package
display: {zh: 各套餐每月销售额, en: Monthly revenue by package}
events:
  metrics: [package_order.sales]
  period: month
  periods: 12
  split_column: package
---
view: monthly_checkups
display: {zh: 每月体检人数, en: People checked per month}
events: {rows: EXISTS (SELECT 1 FROM checkups), measure: people, period: month, periods: 12}
---
view: health_dashboard
display: {zh: 健康管理看板, en: Health management}
tiles:
  - {segment: checkup_due, width: 6}
  - {segment: high_risk, width: 6}
  - {view: revenue}
  - {view: revenue_by_package}
  - {view: monthly_checkups}
  - {tag_trend: risk_level}
  - {campaign: annual_package, height: 1}
  - {campaign: member_care, height: 1}
