# Latest values, trends and thresholds, and the recommendation and risk level that follow from them.
# The thresholds are examples, not medical advice. Have a clinician set your own.
tag: member_name
display: {zh: 姓名, en: Name}
description: 显示客户时使用的姓名。The name by which the member is shown.
level: base
category: 会员
owner: data
refresh: on_load
kind: text
text: name
source: members.name
---
tag: marketing_consent
display: {zh: 营销授权, en: Marketing consent}
description: 是否同意接收营销信息。Whether the member accepts marketing messages.
level: base
category: 会员
owner: data
refresh: on_load
source: members.consent
---
tag: birthday
display: {zh: 生日, en: Birthday}
description: 出生日期。The date of birth.
level: base
category: 会员
owner: data
refresh: on_load
source: members.birthday
---
tag: health_manager
display: {zh: 健康管理师, en: Health manager}
description: 负责跟进的用户。The user who looks after the member.
level: base
category: 会员
owner: data
refresh: on_load
source: members.manager
---
tag: days_since_checkup
display: {zh: 距上次体检天数, en: Days since last check-up}
description: 按自然日计算。Counted in calendar days.
level: derived
category: 体检
owner: data
refresh: on_load
last: {table: checkups, value: days_since}
---
tag: systolic
display: {zh: 收缩压, en: Systolic pressure}
description: 最近一次测量值（mmHg）。The latest measurement in mmHg.
level: derived
category: 体检/最新值
owner: data
refresh: on_load
last: {table: checkups, column: systolic, skip_blanks: true}
---
tag: diastolic
display: {zh: 舒张压, en: Diastolic pressure}
description: 最近一次测量值（mmHg）。The latest measurement in mmHg.
level: derived
category: 体检/最新值
owner: data
refresh: on_load
last: {table: checkups, column: diastolic, skip_blanks: true}
---
tag: glucose
display: {zh: 空腹血糖, en: Fasting glucose}
description: 最近一次测量值（mmol/L）。The latest measurement in mmol/L.
level: derived
category: 体检/最新值
owner: data
refresh: on_load
last: {table: checkups, column: glucose, skip_blanks: true}
---
tag: bmi
display: {zh: 体重指数, en: BMI}
description: 最近一次测量值（kg/m²）。The latest measurement in kg/m².
level: derived
category: 体检/最新值
owner: data
refresh: on_load
last: {table: checkups, column: bmi, skip_blanks: true}
---
tag: systolic_trend
display: {zh: 血压趋势, en: Pressure trend}
description: 最近两次测量相差 8 或以上为上升或下降。A change of 8 or more between the last two measurements.
level: derived
category: 体检/趋势
owner: data
refresh: on_load
kind: category
sql: |
  SELECT oneid, CASE WHEN delta >= 8 THEN '上升' WHEN delta <= -8 THEN '下降' ELSE '平稳' END AS value
  FROM (
    SELECT oneid, systolic - lead(systolic) OVER (PARTITION BY oneid ORDER BY ts DESC) AS delta,
      row_number() OVER (PARTITION BY oneid ORDER BY ts DESC) AS place
    FROM checkups WHERE systolic IS NOT NULL
  ) WHERE place = 1 AND delta IS NOT NULL
values:
  - {value: 上升, display: {en: Rising}}
  - {value: 平稳, display: {en: Stable}}
  - {value: 下降, display: {en: Falling}}
---
tag: glucose_trend
display: {zh: 血糖趋势, en: Glucose trend}
description: 最近两次测量相差 0.5 或以上为上升或下降。A change of 0.5 or more between the last two measurements.
level: derived
category: 体检/趋势
owner: data
refresh: on_load
kind: category
sql: |
  SELECT oneid, CASE WHEN delta >= 0.5 THEN '上升' WHEN delta <= -0.5 THEN '下降' ELSE '平稳' END AS value
  FROM (
    SELECT oneid, glucose - lead(glucose) OVER (PARTITION BY oneid ORDER BY ts DESC) AS delta,
      row_number() OVER (PARTITION BY oneid ORDER BY ts DESC) AS place
    FROM checkups WHERE glucose IS NOT NULL
  ) WHERE place = 1 AND delta IS NOT NULL
values:
  - {value: 上升, display: {en: Rising}}
  - {value: 平稳, display: {en: Stable}}
  - {value: 下降, display: {en: Falling}}
---
tag: smokes
display: {zh: 吸烟, en: Smokes}
description: 最近一份问卷的回答。The answer in the latest questionnaire.
level: derived
category: 生活方式
owner: data
refresh: on_load
last: {table: questionnaires, column: smokes, skip_blanks: true}
---
tag: sleep_hours
display: {zh: 睡眠时长, en: Hours of sleep}
description: 最近一份问卷中的每晚小时数。Hours per night in the latest questionnaire.
level: derived
category: 生活方式
owner: data
refresh: on_load
last: {table: questionnaires, column: sleep_hours, skip_blanks: true}
---
tag: activity_level
display: {zh: 运动水平, en: Activity level}
description: 按近 30 天的日均步数分级。By average daily steps in 30 days.
level: derived
category: 生活方式
owner: data
refresh: on_load
aggregate:
  table: activity
  days: 30
  function: avg
  column: steps
  bins: [{below: 5000, value: 久坐}, {below: 8000, value: 一般}, {value: 活跃}]
values:
  - {value: 久坐, display: {en: Sedentary}}
  - {value: 一般, display: {en: Moderate}}
  - {value: 活跃, display: {en: Active}}
---
tag: pressure_band
display: {zh: 血压分级, en: Pressure band}
description: 最新血压与阈值的比较。The latest pressure against its thresholds.
level: business
category: 体检/分级
owner: marketing
refresh: on_load
kind: category
rules:
  - when: systolic >= 140 OR diastolic >= 90
    value: 偏高
  - when: systolic >= 130 OR diastolic >= 85
    value: 临界
  - when: systolic IS NOT NULL
    value: 正常
values:
  - {value: 正常, display: {en: Normal}}
  - {value: 临界, display: {en: Borderline}}
  - {value: 偏高, display: {en: High}}
---
tag: glucose_band
display: {zh: 血糖分级, en: Glucose band}
description: 最新血糖与阈值的比较。The latest glucose against its thresholds.
level: business
category: 体检/分级
owner: marketing
refresh: on_load
kind: category
rules:
  - when: glucose >= 7.0
    value: 偏高
  - when: glucose >= 6.1
    value: 临界
  - when: glucose < 3.9
    value: 偏低
  - when: glucose IS NOT NULL
    value: 正常
values:
  - {value: 偏低, display: {en: Low}}
  - {value: 正常, display: {en: Normal}}
  - {value: 临界, display: {en: Borderline}}
  - {value: 偏高, display: {en: High}}
---
tag: weight_band
display: {zh: 体重分级, en: Weight band}
description: 最新体重指数与阈值的比较。The latest BMI against its thresholds.
level: business
category: 体检/分级
owner: marketing
refresh: on_load
kind: category
rules:
  - when: bmi >= 28
    value: 肥胖
  - when: bmi >= 24
    value: 超重
  - when: bmi >= 18.5
    value: 正常
  - when: bmi IS NOT NULL
    value: 偏瘦
values:
  - {value: 偏瘦, display: {en: Underweight}}
  - {value: 正常, display: {en: Normal}}
  - {value: 超重, display: {en: Overweight}}
  - {value: 肥胖, display: {en: Obese}}
---
tag: risk_level
display: {zh: 风险等级, en: Risk level}
description: 指标超限为高；临界且上升，或生活方式欠佳为中。High beyond a threshold; medium if borderline and rising, or by lifestyle.
level: business
category: 风险
owner: marketing
refresh: on_load
kind: category
rules:
  - when: pressure_band = '偏高' OR glucose_band IN ('偏高', '偏低')
    value: 高
  - when: (pressure_band = '临界' AND systolic_trend = '上升') OR (glucose_band = '临界' AND glucose_trend = '上升')
    value: 中
  - when: weight_band = '肥胖' OR (smokes AND (activity_level = '久坐' OR sleep_hours < 6))
    value: 中
  - when: days_since_checkup IS NOT NULL
    value: 低
values:
  - {value: 高, display: {en: High}}
  - {value: 中, display: {en: Medium}}
  - {value: 低, display: {en: Low}}
---
tag: next_package
display: {zh: 推荐套餐, en: Next best package}
description: 指标相近的会员最常选的套餐。The package that members with similar results choose.
values:
  - {value: 基础体检, display: {en: Basic check-up}}
  - {value: 深度体检, display: {en: Full check-up}}
  - {value: 心血管专项, display: {en: Cardiovascular screening}}
  - {value: 血糖管理, display: {en: Glucose management}}
  - {value: 体重管理, display: {en: Weight management}}
  - {value: 营养咨询, display: {en: Nutrition advice}}
level: business
category: 推荐
owner: marketing
schedule: '0 3 * * *'
recommend:
  table: package_order
  where: coalesce(amount, 1) > 0.01
  column: package
  include_bought: true
  tags: [pressure_band, glucose_band, weight_band, activity_level]
---
tag: predicted_potential
display: {zh: 高潜（预测）, en: Predicted potential}
description: 180 天内购买套餐的概率。The probability of a package order within 180 days.
level: business
category: 预测
owner: marketing
schedule: '0 3 * * *'
predict: {table: package_order, horizon: 180}
---
tag: predicted_churn
display: {zh: 流失预警（预测）, en: Predicted churn}
description: 体检过的会员 180 天内不再体检的概率。The probability that a member with a check-up has no other within 180 days.
level: business
category: 预测
owner: marketing
schedule: '0 3 * * *'
predict: {table: checkups, horizon: 180, negate: true, eligible: {table: checkups}}
---
# It has no values until the campaign has run, with 50 buyers in its hold-out alone.
tag: predicted_sensitivity
display: {zh: 营销敏感度（预测）, en: Predicted sensitivity}
description: 年度提醒使购买套餐的概率提高多少。How much the annual reminder raises the probability of an order.
level: business
category: 预测
owner: marketing
schedule: '0 3 * * *'
uplift: {table: package_order, horizon: 30, campaign: annual_package}
