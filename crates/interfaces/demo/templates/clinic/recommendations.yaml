# Treatments that similar customers chose, for the consultant to discuss.
tag: next_treatments
display: {zh: 推荐项目, en: Next best treatments}
description: 最可能尝试的三个新项目。The three most likely new treatments.
level: business
category: 项目/推荐
owner: marketing
schedule: '0 3 * * *'
recommend: {table: purchase, column: project, top: 3, tags: [gender, age_band]}
---
tag: next_treatment_pitch
display: {zh: 推荐语, en: Recommendation text}
description: 首选项目及理由。The best treatment with its reason.
level: business
category: 项目/推荐
owner: marketing
schedule: '0 3 * * *'
recommend:
  table: purchase
  column: project
  tags: [gender, age_band]
  reasons:
    purchase: 做过{because}的客户也常选{item}
    default: 可以了解一下{item}
