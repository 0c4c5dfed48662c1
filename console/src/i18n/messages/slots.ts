// Chinese texts for the message IDs of slots.
export default {
  slot_holdout: "对照组比例必须在 0 到 50% 之间，最多一位小数",
  slot_default_reads_tags:
    "默认内容也会展示给未识别的访客，因此不能引用标签。请改为添加一条不限人群的内容",
  slot_offer_repeated: "有两条内容都叫“{name}”，请修改其中一条的名称",
  slot_priority_shared: "优先级 {priority} 最多只能有 {limit} 条内容",
  slot_offer_zero: "“{key}”至少为 1",
  slot_offer_weight: "权重必须在 1 到 {limit} 之间",
  slot_content_not_string: "内容字段“{name}”必须是文本，请给它的值加上引号",
  slot_period_empty: "结束时间必须晚于开始时间",
  slot_too_large: "一个资源位最多有 {limit} 条内容，且不能超过 256 KiB",
  slot_content_inputs: "资源位的内容只能引用标签。券码、追踪链接和事件属性请在营销活动中使用",
  slot_events: "一次请求必须有 1 到 {limit} 个事件，类型为 impression 或 click",
  slot_not_allowed: "你不能定义这个资源位：需要有它的敏感级别的权限，并且能查看全部客户",
  slot_above_sensitivity:
    "资源位“{name}”用到了高于其敏感级别的数据，或来自明文客户标识的数据。请去掉这些数据，或提高资源位的敏感级别",
};
