# The banner on the mini program's home page.
slot: home_banner
title: 首页横幅 | Home page banner
offers:
  - name: welcome_back
    title: 回归礼 | Welcome back
    audience: lifecycle IN ('流失预警', '沉睡')
    cap: {impressions: 3, within: 7d}
    content: {title: 好久不见，回店即送一次补水护理, url: /pages/welcome-back}
  - name: member_day
    title: 会员日 | Member day
    audience: member_level IN ('银卡', '金卡', '黑金')
    content: {title: "会员日：{{ city | default('全国') }}门店消费享双倍积分", url: /pages/member-day}
  - name: first_visit
    title: 首单立减 | First visit offer
    audience: lifecycle IN ('高潜', '潜客')
    content: {title: 首次到店立减 100 元, url: /pages/book}
default: {title: 本月热门项目, url: /pages/treatments}
holdout: 10
goal: {table: visits, where: "event = 'treatment'", value: amount, within: 7d}
