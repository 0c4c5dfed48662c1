business_event: purchase
kind: purchase
sources:
  - table: orders
    occurrence: order_no
    amount: amount
    status: {value: status, counted: [paid], cancelled: [cancelled]}
---
tag: city
source: members.city
---
tag: spend
kind: decimal(18,2)
sql: SELECT oneid, sum(net_amount) AS value FROM purchase GROUP BY oneid
tests:
  - range: {min: 0}
---
segment: valuable
expr: spend >= 500
