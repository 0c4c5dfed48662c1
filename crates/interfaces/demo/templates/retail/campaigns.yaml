# The sandbox channel sends nothing. Campaigns are drafts until you start them.
channel: sandbox
title: 沙盒 | Sandbox
kind: sandbox
---
campaign: follow_up
title: 高价值会员跟进 | High-value follow-up
audience: segment('high_value_lapsing') AND marketing_consent
start: {once: true}
holdout: 10
goal: {table: retail_order, where: "source = 'store_sales'", within: 14d}
steps:
  - send: {channel: sandbox, content: {text: "{{ home_store }}为您留了一份会员礼，欢迎到店领取。"}}
  - task:
      purpose: marketing
      assignee: home_store
      reason: "年消费 {{ total_spend }} 元，已有 {{ days_since_purchase }} 天未购买"
      text: "您好，店里新到了一批{{ next_store_category }}商品，需要为您预留吗？"
      due: 3d
---
campaign: online_to_store
title: 线上引流到店 | Online to store
audience: segment('online_only') AND marketing_consent
start: {once: true}
holdout: 10
goal: {table: retail_order, where: "source = 'store_sales'", within: 14d}
steps:
  - send: {channel: sandbox, content: {text: "到{{ home_store }}选购{{ online_interest | default('任意') }}商品，享九折。"}}
