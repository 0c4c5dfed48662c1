# The identifier types of the five sources, highest priority first. If a record conflicts with known
# identities, its lowest-priority identifier is dropped. Types that are issued once per person are
# `unique`. The phone limit allows for typos in addition to the one or two phones that a person has.
identifier: crm_id               # member number: text, leading zeros are kept
normalize: trim
priority: 1
unique: true
---
identifier: unionid              # one per person within the chain's WeChat accounts
normalize: trim
priority: 2
unique: true
---
identifier: openid               # one per person and mini-program
normalize: trim
priority: 3
unique: true
---
identifier: external_userid      # one per customer in WeCom
normalize: trim
priority: 4
unique: true
---
identifier: phone                # 4% are shared by families and assistants
normalize: phone
region: CN
priority: 5
limit: {per_person: 3, window: ever}
blocked: ['13800138000', '13900139000']
---
identifier: device               # 3% are passed on to another person
normalize: lower
priority: 6
limit: {per_person: 5, window: ever}
blocked: ['00000000-0000-0000-0000-000000000000', '0000000000000000']
