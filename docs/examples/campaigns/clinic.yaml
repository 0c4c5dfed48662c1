# Four campaigns over the lifecycle layers of the clinic example. `tagma up --demo` applies this
# file and starts them. The channel sends nothing, and the responses are simulated.
channel: sandbox
title: 沙盒 | Sandbox
kind: sandbox
---
table: simulated_responses
kind: events
display: {zh: 模拟响应, en: Simulated responses}
time: responded_at
timezone: UTC
identifiers: {crm_id: crm_id, unionid: unionid, openid: openid, external_userid: external_userid}
columns: {campaign: text, amount: 'decimal(12,2)', responded_at: timestamp, coupon: text}
column_display:
  campaign: {zh: 活动, en: Campaign}
  amount: {zh: 金额, en: Amount}
  responded_at: {zh: 响应时间, en: Response time}
  coupon: {zh: 券码, en: Coupon code}
---
campaign: wake_up
title: 唤醒 | Wake up
audience: lifecycle IN ('沉睡', '流失') AND segment('reachable')
start: {once: true}
layer: lifecycle
holdout: 20
goal: {table: simulated_responses, where: "campaign = 'wake_up'", value: amount, within: 7d}
steps:
  - send:
      channel: sandbox
      variants:
        - name: care
          layer: 沉睡
          content: {text: "好久不见，为您保留了一次免费皮肤检测，本周可约。"}
        - name: coupon
          layer: 沉睡
          content: {text: "{{ city | default('全国') }}门店回归礼：满 1000 减 200，七天内有效。"}
        - name: return_gift
          content: {text: "老朋友专享：回店即送一次补水护理。"}
  - wait: 3d
  - send: {channel: sandbox, content: {text: "您的回归礼还有四天到期。"}}
---
campaign: convert
title: 转化 | Convert
audience: lifecycle IN ('高潜', '潜客') AND segment('reachable')
start: {once: true}
layer: lifecycle
holdout: 20
goal: {table: simulated_responses, where: "campaign = 'convert'", value: amount, within: 7d}
exit: recency IS NOT NULL
steps:
  - send: {channel: sandbox, content: {text: "新客礼：首次到店免费面诊，体验项目五折。"}}
  - wait: 2d
  - condition: lifecycle = '高潜'
  - send: {channel: sandbox, content: {text: "添加专属顾问，帮您安排面诊时间。"}}
---
campaign: activate
title: 激活 | Activate
audience: lifecycle IN ('新客', '活跃') AND segment('reachable')
start: {once: true}
layer: lifecycle
holdout: 20
goal: {table: simulated_responses, where: "campaign = 'activate'", value: amount, within: 7d}
steps:
  - send:
      channel: sandbox
      variants:
        - name: second_visit
          layer: 新客
          content: {text: "感谢您的首次光临，第二次到店享八折。"}
        - name: member_day
          content: {text: "会员日：{{ city | default('全国') }}门店消费享双倍积分。"}
---
campaign: retain
title: 挽留 | Retain
audience: lifecycle = '流失预警' AND segment('reachable')
start: {once: true}
layer: lifecycle
holdout: 20
goal: {table: simulated_responses, where: "campaign = 'retain'", value: amount, within: 7d}
steps:
  - send: {channel: sandbox, content: {text: "该做护理了，本月预约赠送一次修复面膜。"}}
  - if: visit_days >= 8 AND consultant IS NOT NULL
    task:
      purpose: marketing
      assignee: consultant
      reason: "常客已有 {{ recency }} 天未到店"
      text: "您好，上次的护理效果还满意吗？这周我可以帮您约个复查。"
      due: 2d
