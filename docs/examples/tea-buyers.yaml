tag: spent
aggregate: {table: purchase, function: sum, column: amount}
---
segment: tea_buyers
expr: spent >= 100 AND EXISTS (SELECT 1 FROM purchase WHERE category = 'tea')
