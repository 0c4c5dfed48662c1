// Chinese texts for the message IDs of events in campaigns.
export default {
  campaign_needs_cancel:
    "活动“{name}”含有等待步骤，但没有业务事件说明“{table}”中哪些记录已取消。请设置“取消条件”，或选择“记录的任何变化都不算取消”",
  event_table_kind: "数据表“{table}”是属性表，其中的记录不是事件，请改用事件表或主键表",
  wait_until_dates: "日期标签和事件中的日期只能选择一个",
  invalid_event_condition: "数据表“{table}”的筛选条件有误：{problem}",
  manual_run_failed: "标签“{tag}”计算失败，暂时无法修改，请在标签详情中查看原因",
  task_with_coupon_or_link: "跟进任务中不能使用优惠券或跟踪链接，请改在“发送消息”步骤中使用",
};
