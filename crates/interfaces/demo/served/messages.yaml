# The demo's saved messages.
message: welcome_back
title: 回归礼 | Welcome back
kind: sandbox
content: {text: "{{ customer_name | default('您好') }}，好久不见，回店即送一次补水护理。"}
---
message: booking_offer
title: 预约立减 | Booking offer
kind: sandbox
content:
  text: "凭券码 {{ coupon('booking_offer') }} 立减 100 元：{{ link('https://clinic.example.com/book') }} 拒收请回复R"
---
message: member_day
title: 会员日 | Member day
kind: sandbox
content: {text: "会员日：{{ city | default('全国') }}门店消费享双倍积分。"}
