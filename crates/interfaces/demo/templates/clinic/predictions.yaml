# Predictions beside the rules of `lifecycle` and `churn_risk`.
tag: predicted_potential
display: {zh: 高潜（预测）, en: Predicted potential}
description: 60 天内到店治疗的概率。The probability of a treatment within 60 days.
level: business
category: 客户运营/生命周期
owner: growth-data
schedule: '0 3 * * *'
predict: {table: purchase, horizon: 60}
---
tag: predicted_churn
display: {zh: 流失预警（预测）, en: Predicted churn}
description: 近一年的客户 90 天内不再治疗的概率。The probability that a customer of the last year has no treatment within 90 days.
level: business
category: 客户运营/流失
owner: growth-data
schedule: '0 3 * * *'
predict:
  table: purchase
  horizon: 90
  negate: true
  eligible: {table: purchase, days: 365}
