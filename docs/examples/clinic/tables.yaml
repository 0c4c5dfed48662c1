# The five source tables and two reference tables.
table: crm_members
kind: attributes
time: updated_at
timezone: Asia/Shanghai
identifiers: {crm_id: crm_id, phone: phone}
columns:
  name: text
  gender: text
  birthday: date
  city: text
  province: text
  register_date: date
  last_purchase_date: date
  level: text
  consultant: text
  store_id: text
  source_channel: text
  skin_type: text
  stored_value: 'decimal(12,2)'
  sessions_left: int
  marketing_consent: text
  updated_at: timestamp
---
table: miniapp_events
kind: events
time: event_time
event: event
timezone: UTC
identifiers: {unionid: unionid, openid: openid, phone: phone, device: device_id}
columns:
  event_id: text
  event_time: timestamp
  event: text
  project: text
  keyword: text
  store_id: text
  channel: text
  campaign: text
  amount: 'decimal(12,2)'
  os: text
---
table: visits
kind: events
time: visited_at
event: event
timezone: Asia/Shanghai
identifiers: {crm_id: crm_id, phone: phone}
columns:
  visit_id: text
  visited_at: timestamp
  event: text
  store_id: text
  project: text
  category: text
  quantity: int
  list_price: 'decimal(12,2)'
  amount: 'decimal(12,2)'
  coupon_amount: 'decimal(12,2)'
  campaign: text
  payment: text
  doctor: text
  consultant: text
  satisfaction: int
---
table: wecom_contacts
kind: attributes
time: updated_at
timezone: Asia/Shanghai
identifiers: {unionid: unionid, external_userid: external_userid, phone: remark_mobile}
columns:
  remark: text
  gender: text
  consultant: text
  store_id: text
  add_way: text
  tags: text
  status: text
  messages_30d: int
  last_chat_at: timestamp
  added_at: timestamp
  updated_at: timestamp
---
table: appointments                # later files correct earlier rows: the newest version wins
kind: keyed
key: [appointment_id]
version: updated_at
time: appointment_time
event: status
timezone: Asia/Shanghai
identifiers: {crm_id: crm_id, phone: phone}
columns:
  appointment_id: text
  updated_at: timestamp
  created_at: timestamp
  appointment_time: timestamp
  status: text
  store_id: text
  project: text
  consultant: text
  booked_through: text
  deposit: 'decimal(12,2)'
---
table: stores                      # not linked to people; used in joins
kind: reference
key: [store_id]
columns:
  store_id: text
  store_name: text
  city: text
  city_tier: text
  province: text
  opened_on: date
---
table: projects
kind: reference
key: [project]
columns:
  project_code: text
  project: text
  category: text
  list_price: 'decimal(12,2)'
  cycle_days: int
