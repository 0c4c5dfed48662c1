# What a purchase is. Tags, analyses and campaign goals all read this definition.
business_event: package_order
kind: purchase
display: {zh: 购买, en: Purchase}
sources:
  - table: orders
    amount: amount
    properties: {package: package}
