# Attributes from the sources: demographics, acquisition and membership. If several sources have
# the same attribute, the best-maintained source takes precedence.
tag: gender
kind: category
concept: gender
level: base
category: 基础属性/人口
owner: crm-data
sensitivity: internal
display: {zh: 性别, en: Gender}
description: 会员档案优先，其次企业微信资料。Gender from the CRM, otherwise from WeCom.
values:
  - {value: female, display: {zh: 女, en: Female}}
  - {value: male, display: {zh: 男, en: Male}}
tests:
  - accepted: [female, male]
sql: |
  SELECT p.oneid,
         CASE coalesce(m.gender, w.gender) WHEN '女' THEN 'female' WHEN '男' THEN 'male' END AS value
  FROM people p
  LEFT JOIN crm_members m ON m.oneid = p.oneid
  LEFT JOIN wecom_contacts w ON w.oneid = p.oneid
---
tag: birthday
kind: date
concept: birthday
level: base
category: 基础属性/人口
owner: crm-data
sensitivity: restricted
display: {zh: 生日, en: Birthday}
description: 会员档案中的出生日期。Date of birth from the CRM.
source: crm_members.birthday
---
tag: city
kind: category
level: base
category: 基础属性/地域
owner: crm-data
sensitivity: internal
display: {zh: 常驻城市, en: City}
description: 会员档案中的城市；没有档案时取最近一次接触的门店所在城市。City from the CRM, otherwise the city of the most recent store.
timezone: Asia/Shanghai
sql: |
  SELECT p.oneid, coalesce(m.city, s.city) AS value
  FROM people p
  LEFT JOIN crm_members m ON m.oneid = p.oneid
  LEFT JOIN (
    SELECT oneid, last_value(store_id ORDER BY ts, store_id) AS store_id
    FROM (
      SELECT oneid, store_id, ts FROM visits
      UNION ALL
      SELECT oneid, store_id, created_at AS ts FROM appointments
      UNION ALL
      SELECT oneid, store_id, added_at AS ts FROM wecom_contacts
    ) seen
    GROUP BY oneid
  ) l ON l.oneid = p.oneid
  LEFT JOIN stores s ON s.store_id = l.store_id
---
tag: skin_type
kind: category
level: base
category: 基础属性/皮肤
owner: medical-data
sensitivity: sensitive
display: {zh: 肤质, en: Skin type}
description: 面诊记录的肤质，其次顾问在企业微信里的备注标签。Diagnosed skin type, otherwise the type noted by the consultant in WeCom.
values:
  - {value: 干性, display: {en: Dry}}
  - {value: 中性, display: {en: Normal}}
  - {value: 混合性, display: {en: Combination}}
  - {value: 油性, display: {en: Oily}}
  - {value: 敏感性, display: {en: Sensitive}}
sql: |
  SELECT p.oneid,
         coalesce(m.skin_type,
                  CASE WHEN contains(w.tags, '干性') THEN '干性'
                       WHEN contains(w.tags, '油性') THEN '油性'
                       WHEN contains(w.tags, '混合性') THEN '混合性'
                       WHEN contains(w.tags, '中性') THEN '中性'
                       WHEN contains(w.tags, '敏感性') THEN '敏感性' END) AS value
  FROM people p
  LEFT JOIN crm_members m ON m.oneid = p.oneid
  LEFT JOIN wecom_contacts w ON w.oneid = p.oneid
---
tag: member_level
kind: category
concept: member_level
level: base
category: 会员/等级
owner: crm-data
sensitivity: internal
display: {zh: 会员等级, en: Member level}
description: 普通会员、银卡、金卡、黑金，由 CRM 按累计消费评定。Membership level assigned by the CRM based on total spend.
values:
  - {value: 普通会员, display: {en: Standard}}
  - {value: 银卡, display: {en: Silver}}
  - {value: 金卡, display: {en: Gold}}
  - {value: 黑金, display: {en: Black}}
tests:
  - accepted: [普通会员, 银卡, 金卡, 黑金]
source: crm_members.level
---
tag: stored_value
kind: decimal(12,2)
concept: balance
level: base
category: 会员/资产
owner: crm-data
sensitivity: sensitive
display: {zh: 储值余额, en: Stored value}
description: 储值卡里还没有消费的金额（元）。Prepaid card balance in yuan.
tests:
  - range: {min: 0}
source: crm_members.stored_value
---
tag: sessions_left
kind: int
concept: remaining_sessions
level: base
category: 会员/资产
owner: crm-data
sensitivity: internal
display: {zh: 疗程剩余次数, en: Sessions left}
description: 已付款而尚未做完的疗程次数。Number of prepaid sessions not yet used.
source: crm_members.sessions_left
---
tag: marketing_consent
kind: bool
level: base
category: 触达/授权
owner: compliance
sensitivity: internal
display: {zh: 营销授权, en: Marketing consent}
description: 是否同意接收营销信息；没有档案的人没有值。Whether the customer consented to marketing; no value for people outside the CRM.
sql: SELECT oneid, marketing_consent = '是' AS value FROM crm_members
---
tag: first_channel
kind: category
level: base
category: 来源/首触
owner: growth-data
sensitivity: internal
display: {zh: 首次来源渠道, en: First channel}
description: 会员档案登记的来源；没有档案时取小程序第一次访问的渠道。Channel from the CRM, otherwise the channel of the first mini-program visit.
values:
  - {value: 小红书, display: {en: RedNote}}
  - {value: 抖音, display: {en: Douyin}}
  - {value: 美团, display: {en: Meituan}}
  - {value: 转介绍, display: {en: Referral}}
  - {value: 自然到店, display: {en: Walk-in}}
  - {value: 大众点评, display: {en: Dianping}}
  - {value: 朋友圈广告, display: {en: WeChat Moments ad}}
  - {value: 百度, display: {en: Baidu}}
timezone: Asia/Shanghai
sql: |
  SELECT p.oneid, coalesce(m.source_channel, e.channel) AS value
  FROM people p
  LEFT JOIN crm_members m ON m.oneid = p.oneid
  LEFT JOIN (
    SELECT oneid, first_value(channel ORDER BY ts, event_id) AS channel
    FROM miniapp_events GROUP BY oneid
  ) e ON e.oneid = p.oneid
---
tag: first_touch_on
kind: date
level: base
category: 来源/首触
owner: growth-data
sensitivity: internal
display: {zh: 首次触点日期, en: First touch}
description: 五个来源中最早出现的一天。Earliest date in any of the five sources.
timezone: Asia/Shanghai
sql: |
  SELECT oneid, min(day) AS value
  FROM (
    SELECT oneid, CAST(ts AS DATE) AS day FROM miniapp_events
    UNION ALL
    SELECT oneid, CAST(ts AS DATE) AS day FROM visits
    UNION ALL
    SELECT oneid, CAST(created_at AS DATE) AS day FROM appointments
    UNION ALL
    SELECT oneid, CAST(added_at AS DATE) AS day FROM wecom_contacts
    UNION ALL
    SELECT oneid, register_date AS day FROM crm_members
  ) touched
  GROUP BY oneid
---
tag: consultant
kind: category
concept: consultant
level: base
category: 服务/归属
owner: store-operations
sensitivity: internal
display: {zh: 专属顾问, en: Consultant}
description: 企业微信里跟进的顾问，其次会员档案登记的顾问。Assigned consultant from WeCom, otherwise from the CRM.
sql: |
  SELECT p.oneid, coalesce(w.consultant, m.consultant) AS value
  FROM people p
  LEFT JOIN wecom_contacts w ON w.oneid = p.oneid
  LEFT JOIN crm_members m ON m.oneid = p.oneid
---
tag: wecom_friend
kind: bool
level: base
category: 服务/企业微信
owner: private-domain
sensitivity: internal
display: {zh: 企微好友, en: WeCom friend}
description: 加过顾问的人：仍是好友为真，已删除为假。True if the customer is a consultant's WeCom contact, false if the contact was removed.
sql: SELECT oneid, status = '正常' AS value FROM wecom_contacts
