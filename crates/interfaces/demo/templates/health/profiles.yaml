# Profile templates. The matching template with the lowest priority number is used.
template: follow_up
display: {zh: 重点跟进, en: Follow-up}
priority: 10
when: risk_level IN ('高', '中')
sections:
  - heading: 风险 | Risk
    tags: [risk_level, pressure_band, systolic_trend, glucose_band, glucose_trend, weight_band]
  - heading: 最新值 | Latest values
    tags: [systolic, diastolic, glucose, bmi]
    tables: [checkups]
  - heading: 生活方式 | Lifestyle
    tags: [smokes, sleep_hours, activity_level]
    tables: [questionnaires]
---
template: member
display: {zh: 会员, en: Member}
priority: 20
sections:
  - heading: 会员 | Member
    tags: [birthday, health_manager, days_since_checkup]
    segments: [checkup_due]
  - heading: 预测 | Predictions
    tags: [predicted_potential, predicted_churn, predicted_sensitivity]
  - heading: 套餐 | Packages
    tags: [next_package]
    tables: [orders]
