# The sandbox channel sends nothing. Campaigns are drafts until you start them.
channel: sandbox
title: 沙盒 | Sandbox
kind: sandbox
---
campaign: recommend_products
title: 个性化推荐 | Personal recommendation
audience: segment('ready_to_buy') AND next_product_pitch IS NOT NULL
start: {once: true}
layer: skin_type
holdout: 10
goal: {table: product_order, within: 14d}
steps:
  - send: {channel: sandbox, content: {text: "{{ next_product_pitch }}，本周下单赠同款小样。"}}
---
campaign: invite_lookalikes
title: 潜客试用 | Trial for lookalikes
audience: segment('vip_lookalikes') AND marketing_consent
start: {once: true}
holdout: 10
goal: {table: product_order, within: 14d}
steps:
  - send: {channel: sandbox, content: {text: "邀您免费试用：{{ next_products | join('、') }}。"}}
