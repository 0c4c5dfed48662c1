// Chinese texts for the message IDs of coupon pools and the delivery policy.
export default {
  coupons_empty: "已暂停：券池“{name}”的券码已用完，添加券码后自动继续",
  coupons_expired: "已暂停：券池“{name}”剩余的券码已过期，添加券码后自动继续",
  coupons_withheld:
    "已暂停：系统从备份恢复后，券池“{name}”的券码可能已经发出过。请添加新的券码，或解冻原有券码",
  coupon_date: "“{text}”不是有效的日期，请按 YYYY-MM-DD 填写最晚发放日期",
  coupon_date_passed: "最晚发放日期已过，请选择今天或以后的日期",
  coupon_pool_name: "“{name}”不能用作名称：只能包含文字、数字和下划线，且不能以数字开头",
  coupon_pool_exists: "券池“{name}”已存在",
  coupon_pool_title: "名称最多 {limit:number} 个字符",
  coupon_pool_in_use: "仍有未结束的触达或活动在使用券池“{name}”，请先结束，或从消息中移除该优惠券",
  too_many_coupon_pools: "最多只能有 {limit:number} 个券池，请先删除不用的券池",
  too_many_coupon_uploads: "一个券池最多添加 {limit:number} 批券码，请新建券池",
  unknown_coupon_upload: "券池“{name}”没有第 {number} 批券码",
  coupon_header: "首行“{text}”是表头而不是券码，请将其去掉",
  invalid_coupon_code:
    "第 {line:number} 行不是有效的券码：券码最长 {limit:number} 字节，且不能包含空格、逗号或引号",
  rounded_coupon_code: "第 {line:number} 行已被表格软件转换为科学计数法，请将券码按文本格式导出",
  coupon_code_count: "每次可添加 1 至 {limit:number} 个券码",
  invalid_coupon_cursor: "分页位置无效，请重新查询",
  scope_cannot_change_coupons:
    "你的数据范围受限，可以使用券池，但不能修改。请联系可查看全部客户的用户",
  event_outside_campaign: "只有由事件触发的活动才能使用事件属性“{name}”",
  too_many_caps: "全局频控最多 {limit:number} 条",
  approval_needs_auth: "发送审批需要另一位用户，服务器须先开启登录",
};
