# The sandbox channel sends nothing. Campaigns are drafts until you start them.
# Campaign names and task texts are visible below the `sensitive` clearance, so they name no finding.
channel: sandbox
title: 沙盒 | Sandbox
kind: sandbox
---
campaign: annual_package
title: 年度套餐推荐 | Annual package
audience: segment('checkup_due') AND marketing_consent
start: {once: true}
holdout: 10
goal: {table: package_order, within: 30d}
steps:
  - send: {channel: sandbox, content: {text: "又到年度体检的时间了，为您推荐「{{ next_package }}」。"}}
---
# Risk alerts for the current members of the segment.
campaign: member_care
title: 会员关怀 | Member care
audience: segment('high_risk')
start: {once: true}
steps:
  - alert: {channel: sandbox, content: {text: "{{ health_manager }}：有一位会员的体检结果需要复核。"}}
  - task: {assignee: health_manager, reason: 复核体检结果并联系会员, due: 1d, purpose: service}
---
# The same for each person who enters it later.
campaign: ongoing_care
title: 持续关怀 | Ongoing care
start: {enters: high_risk}
reentry: 90d
steps:
  - alert: {channel: sandbox, content: {text: "{{ health_manager }}：有一位会员的体检结果需要复核。"}}
  - task: {assignee: health_manager, reason: 复核体检结果并联系会员, due: 1d, purpose: service}
