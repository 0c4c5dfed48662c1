# Single sends on the sandbox channel, in the form that `tagma deliver -f` reads.
title: 会员日邀请 | Member day invitation
audience: member_level IN ('银卡', '金卡', '黑金') AND lifecycle = '活跃' AND segment('reachable')
channel: sandbox
layer: member_level
variants:
  - name: gift
    content: {text: "{{ customer_name | default('您好') }}，会员日到店即送一次补水护理。"}
  - name: points
    content: {text: "{{ customer_name | default('您好') }}，会员日消费享双倍积分。"}
holdout: 20
goal: {table: simulated_responses, where: "campaign = 'member_day'", value: amount, within: 7d}
---
title: 新客复诊提醒 | Second visit reminder
audience: segment('second_visit') AND segment('reachable')
channel: sandbox
content: {text: "{{ customer_name | default('您好') }}，距上次治疗已有 {{ recency }} 天，欢迎预约免费复查。"}
holdout: 20
goal: {table: simulated_responses, where: "campaign = 'second_visit'", value: amount, within: 7d}
