# Profile templates. The matching template with the lowest priority number is used.
template: customer
display: {zh: 已购会员, en: Customer}
priority: 10
when: days_since_order IS NOT NULL
sections:
  - heading: 推荐 | Recommendations
    tags: [next_product_pitch, next_products]
  - heading: 预测 | Predictions
    tags: [predicted_potential, predicted_churn, predicted_sensitivity]
  - heading: 肌肤 | Skin
    tags: [skin_type, skin_concern]
    tables: [skin_tests]
  - heading: 消费 | Purchases
    tags: [spend_365d, days_since_order, favorite_category]
    tables: [orders]
    segments: [vip, ready_to_buy]
---
template: prospect
display: {zh: 未购会员, en: Prospect}
priority: 20
sections:
  - heading: 兴趣 | Interests
    tags: [skin_type, viewed_products, next_products]
    tables: [product_views]
  - heading: 会员 | Member
    tags: [age, city, signup_channel, vip_similarity]
    segments: [vip_lookalikes]
