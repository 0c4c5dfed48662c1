# Profile templates. The matching template with the lowest priority number is used.
template: high_value_member
display: {zh: 高价值会员, en: High-value member}
priority: 10
when: segment('high_value')
sections:
  - heading: 跟进要点 | Talking points
    tags: [days_since_purchase, online_interest, next_store_category]
    segments: [high_value_lapsing]
  - heading: 预测 | Predictions
    tags: [predicted_potential, predicted_churn, predicted_sensitivity]
  - heading: 消费 | Purchases
    tags: [total_spend, store_spend, online_spend, categories_bought]
    tables: [store_sales, online_events]
---
template: member
display: {zh: 会员, en: Member}
priority: 20
sections:
  - heading: 会员 | Member
    tags: [home_store, joined_on, value_tier, shopping_channel, store_rfm]
  - heading: 预测 | Predictions
    tags: [predicted_potential, predicted_churn, predicted_sensitivity]
  - heading: 行为 | Activity
    tags: [total_spend, online_interest]
    tables: [store_sales, online_events]
