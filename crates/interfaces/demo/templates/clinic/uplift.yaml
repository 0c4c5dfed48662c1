# The measured counterpart of the rules of `marketing_sensitivity`.
# It has no values until the campaign has run, with 50 buyers in its hold-out alone.
tag: predicted_sensitivity
display: {zh: 营销敏感度（预测）, en: Predicted sensitivity}
description: 唤醒消息使到店治疗的概率提高多少。How much the wake-up message raises the probability of a treatment.
level: business
category: 客户运营/营销
owner: growth-data
schedule: '0 3 * * *'
uplift: {table: purchase, horizon: 14, campaign: wake_up}
