// Chinese texts for the message IDs of tag refreshes, value labels and histograms.
export default {
  refresh_not_needed: "实时标签和手工标签始终是最新的，无需设置自动更新",
  unique_text_kind: "{type:type}类型的标签不能设为姓名或编号",
  value_labels_kind: "只有单选和多值标签可以设置取值的顺序和显示名称{type:omit}",
  too_many_value_labels: "最多只能为 {limit:number} 个取值设置顺序和显示名称",
  repeated_value_label: "取值“{value}”出现了两次，请删除一个",
  event_unconfirmed: "事件“{event}”的口径尚未确认，请检查后确认",
  unclassified_status:
    "事件“{event}”未计入“{source}”中状态[“{status}”]尚未归类的 {rows:number} 行[（金额 {amount}）]",
  event_lines_without_time:
    "事件“{event}”未计入“{source}”中没有时间的 {rows:number} 行[（金额 {amount}）]",
  event_not_checked: "未能检查事件“{event}”是否有尚未归类的状态",
  event_partly_matched:
    "事件“{event}”较早的订单或其退款可能统计有误，因为有太多订单在另一张表中属于不同的客户：请在两张表中使用相同的标识",
  event_orders_not_checked:
    "尚未检查事件“{event}”的最新数据中是否有尚未归类的状态，或与订单不符的行，请稍后重试",
  event_problems_withheld:
    "事件“{event}”有部分行未计入或可能计算有误，这些行可能不在你的可见范围内，详情请询问能查看全部数据的用户",
  form_overrides_event: "“{event}”是业务事件，已经定义了订单和退款，请删除 event、order 和 refunds",
  sql_declares_view: "SQL 中不能声明视图，请使用 WITH，或定义业务事件",
  refreshing_tag: "标签“{tag}”正在更新，当前结果使用的是更新前的值",
  stale_tag: "标签“{tag}”不是最新的，且没有在自动更新，请打开该标签查看原因",
  too_many_histograms: "一次最多只能查看 {limit:number} 个标签的直方图",
  unique_text_feature: "标签“{tag}”是姓名或编号，不能用于相似人群",
};
