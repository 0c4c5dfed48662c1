# What a purchase is. Tags, audiences, analyses and predictions all read this definition.
business_event: purchase
kind: purchase
owner: crm-data
display: {zh: 治疗消费, en: Treatment purchase}
sources:
  - table: visits
    where: event IN ('treatment', 'refund')
    amount: amount
    refunds: {where: event = 'refund'}
    properties:
      project: project
      category: category
      store_id: store_id
      payment: payment
      campaign: campaign
      list_price: list_price
      coupon_amount: coupon_amount
      visit_id: visit_id
