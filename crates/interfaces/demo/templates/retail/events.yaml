# What a purchase is. Tags, analyses and campaign goals all read this definition.
business_event: retail_order
kind: purchase
display: {zh: 购买, en: Purchase}
sources:
  - table: store_sales
    amount: amount
    properties: {store: store, category: category}
  - table: online_events
    where: event = 'order'
    amount: amount
    properties: {category: category}
