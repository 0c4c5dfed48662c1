# What a purchase is, and tags over it with one value per customer. `@as_of` is the reference time
# of the run. The data ends on 1998-06-30, so the example runs the tags as of 1998-07-01.
business_event: purchase
kind: purchase
display: {zh: 购买, en: Purchase}
sources:
  - table: purchases
    amount: dollar_value
    properties: {number_of_cds: number_of_cds}
---
tag: first_purchase
refresh: manual
kind: date
level: derived
category: 消费/时间
owner: growth-data
display: {zh: 首次购买, en: First purchase}
description: Day of the customer's first purchase
sql: |
  SELECT oneid, CAST(min(ts) AS DATE) AS value
  FROM purchase GROUP BY oneid
---
tag: last_purchase
refresh: manual
kind: date
level: derived
category: 消费/时间
owner: growth-data
display: {zh: 最近购买, en: Last purchase}
description: Day of the customer's latest purchase
sql: |
  SELECT oneid, CAST(max(ts) AS DATE) AS value
  FROM purchase GROUP BY oneid
---
tag: recency
refresh: manual
kind: int
level: derived
category: 消费/RFM
owner: growth-data
display: {zh: 最近一次消费距今天数, en: Recency}
description: Days from the latest purchase to the reference time of the run
sql: |
  SELECT oneid, days_between(max(ts), @as_of) AS value
  FROM purchase GROUP BY oneid
---
tag: frequency
refresh: manual
kind: int
level: derived
category: 消费/RFM
owner: growth-data
display: {zh: 消费次数, en: Frequency}
description: Number of purchases; duplicate rows count as separate purchases
sql: |
  SELECT oneid, count(*) AS value
  FROM purchase GROUP BY oneid
---
tag: monetary
refresh: manual
kind: decimal(18,2)
level: derived
category: 消费/RFM
owner: growth-data
display: {zh: 累计消费金额, en: Monetary}
description: Sum of all purchases in dollars
sql: |
  SELECT oneid, sum(amount) AS value
  FROM purchase GROUP BY oneid
---
tag: cds
refresh: manual
kind: int
level: derived
category: 消费/数量
owner: growth-data
display: {zh: 购买唱片数, en: CDs bought}
description: Number of CDs over all purchases
sql: |
  SELECT oneid, sum(number_of_cds) AS value
  FROM purchase GROUP BY oneid
---
tag: lapsed
refresh: manual
kind: bool
level: business
category: 生命周期
owner: growth-data
display: {zh: 已沉睡, en: Lapsed}
description: No purchase in the 180 days before the reference time of the run
sql: |
  SELECT oneid, max(ts) < @as_of - INTERVAL '180 days' AS value
  FROM purchase GROUP BY oneid
---
tag: value_tier
refresh: manual
kind: category
level: business
category: 消费/价值
owner: growth-data
display: {zh: 价值分层, en: Value tier}
description: Tier by total spend; high is at least 200 dollars, mid at least 50, otherwise low
sql: |
  SELECT oneid,
         CASE WHEN sum(amount) >= 200 THEN 'high'
              WHEN sum(amount) >= 50 THEN 'mid'
              ELSE 'low' END AS value
  FROM purchase GROUP BY oneid
---
tag: recency_score
refresh: manual
kind: int
level: derived
category: 消费/RFM
owner: growth-data
display: {zh: 近度五分位, en: Recency score}
description: Recency quintile, from 1 (least recent) to 5 (most recent)
sql: |
  SELECT oneid, ntile(5) OVER (ORDER BY recency DESC) AS value
  FROM people WHERE recency IS NOT NULL
---
tag: frequency_score
refresh: manual
kind: int
level: derived
category: 消费/RFM
owner: growth-data
display: {zh: 频次五分位, en: Frequency score}
description: 1 plus the number of quintile boundaries that the frequency exceeds; ties get the same score
sql: |
  SELECT oneid,
         1 + CASE WHEN frequency > (SELECT quantile(frequency, 0.2) FROM people) THEN 1 ELSE 0 END
           + CASE WHEN frequency > (SELECT quantile(frequency, 0.4) FROM people) THEN 1 ELSE 0 END
           + CASE WHEN frequency > (SELECT quantile(frequency, 0.6) FROM people) THEN 1 ELSE 0 END
           + CASE WHEN frequency > (SELECT quantile(frequency, 0.8) FROM people) THEN 1 ELSE 0 END
         AS value
  FROM people WHERE frequency IS NOT NULL
---
tag: monetary_score
refresh: manual
kind: int
level: derived
category: 消费/RFM
owner: growth-data
display: {zh: 金额五分位, en: Monetary score}
description: Spend quintile, from 1 (lowest) to 5 (highest)
sql: |
  SELECT oneid, ntile(5) OVER (ORDER BY monetary) AS value
  FROM people WHERE monetary IS NOT NULL
---
tag: rfm_class
refresh: manual
kind: category
level: business
category: 消费/RFM
owner: growth-data
display: {zh: RFM 分层, en: RFM class}
description: Eight classes by whether the recency, frequency and monetary scores are at least 4
rules:
  - when: monetary_score >= 4 AND recency_score >= 4 AND frequency_score >= 4
    value: 重要价值客户
  - when: monetary_score >= 4 AND recency_score >= 4
    value: 重要发展客户
  - when: monetary_score >= 4 AND frequency_score >= 4
    value: 重要保持客户
  - when: monetary_score >= 4
    value: 重要挽留客户
  - when: recency_score >= 4 AND frequency_score >= 4
    value: 一般价值客户
  - when: recency_score >= 4
    value: 一般发展客户
  - when: frequency_score >= 4
    value: 一般保持客户
  - when: monetary_score IS NOT NULL
    value: 一般挽留客户
