# What differs between the industries. `$(KEY)` in parts.yaml is replaced by these values.
clinic:
  new_days: 30
  active_days: 60
  lapse_days: 120
  balance: 3000
  horizon: 60
  sensitivity: internal
  item_zh: 项目
  item_en: treatment
  visit_zh: 到店
beauty:
  new_days: 30
  active_days: 90
  lapse_days: 180
  balance: 1000
  horizon: 60
  sensitivity: internal
  item_zh: 商品
  item_en: product
  visit_zh: 光顾
retail:
  new_days: 30
  active_days: 60
  lapse_days: 120
  balance: 500
  horizon: 60
  sensitivity: internal
  item_zh: 商品
  item_en: product
  visit_zh: 光顾
health:
  new_days: 30
  active_days: 365
  lapse_days: 540
  balance: 2000
  horizon: 180
  sensitivity: sensitive
  item_zh: 套餐
  item_en: package
  visit_zh: 到检
