// Chinese texts for the message IDs of a campaign's graph and of its edits.
export default {
  invalid_sample_value: "事件的“{column}”必须是 {column_type} 类型的值",
  no_person_to_test: "还没有可用于测试的客户，请先导入客户数据",
  unknown_edge: "没有名为“{edge}”的分支，请从 {edges} 中选择",
  step_kind: "每个步骤只能有一种类型",
  set_tag_value: "标签值只能是一个文本、数字或是否值；留空表示清除",
  edge_count: "条件分支须有 1 到 {limit} 个分支，随机分流须有 2 到 {limit} 个分组",
  edge_name:
    "“{name}”不能用作分支或分组的名称：名称须为 1 到 {limit} 个字，不能重复，也不能是 next",
  branch_without_condition: "请为分支“{name}”设置条件",
  arm_weight: "分组“{name}”的比例须大于 0",
  split_has_next: "随机分流不能另设执行条件或下一步，所有人都会进入其中一个分组",
  wait_for_keys: "请选择要等待的事件，或要等待点击的消息",
  wait_until_time: "“{time}”不是有效的时间，请按 10:00 的格式填写",
  wait_until_keys: "请选择要等到的时间，或一个日期标签",
  wait_until_offsets: "“提前”和“延后”只能设置一个",
  wait_until_days: "指定了时间时，提前或延后须为整天数",
  wait_until_tag_type: "标签“{tag}”不是日期或时间，无法用于等待",
  click_without_message: "只能等待此前发送的消息被点击，“{id}”不是这样的步骤",
  click_without_link: "步骤“{id}”的消息中没有可追踪的链接，请先插入链接",
  invalid_step_id: "步骤 ID 须为 1 到 {limit} 个字母、数字、下划线或连字符，且不能是 end",
  duplicate_step_id: "步骤 ID 与其他步骤重复",
  unknown_step: "未找到步骤“{id}”",
  step_cycle:
    "它又连回了步骤“{to}”，形成循环。每位客户在每个步骤最多经过一次，如需重复请设置再次进入",
  unreachable_step: "没有任何路径通向此步骤，请连接或删除它",
  too_many_event_conditions: "针对触发事件的不同条件最多只能有 {limit} 个",
  wait_key_without_start_key: "只有由事件触发且按单据区分的活动，才能等待同一单据的事件",
  event_without_start: "只有由事件触发的活动才能使用事件信息",
  campaign_new_version:
    "活动“{name}”已经启动：之后进入的客户使用第 {version} 版流程，已有的 {people:number} 人继续走完原来的版本",
  campaign_movable: "之后可以在活动“{name}”的页面上，将其中 {people:number} 人转到新版本继续",
  campaign_withdrawn_steps:
    "步骤 {steps} 已从活动“{name}”中移除，对已进入的客户和排队中的消息同样生效",
  campaign_nobody_to_move: "活动“{name}”尚未启动或已经结束，没有可转到新版本的客户",
  campaign_move_before_approval: "活动“{name}”的修改还在等待批准，请在批准后再将客户转到新版本",
  why_moved: "已转到更新版本的流程",
  because_step_removed: "该步骤已被移除",
  delay_suggests_expires:
    "免打扰时段或发送限速会使消息最多延迟约 {hours} 小时。如果届时内容可能过时，请设置有效期",
  campaign_new_texts:
    "活动“{name}”已经启动：步骤 {steps} 的新内容从下一条消息起生效，也适用于已进入的客户",
  campaign_key_fixed:
    "活动“{name}”已经启动，开始方式、对照组、目标、分层和再次进入的规则不能再修改，否则报告会失真。请另存为新的活动{key:omit}",
  too_many_campaign_versions: "活动“{name}”的版本已达上限。请结束它，并另存为新的活动",
  edit_beyond_author: "活动以启动人“{author}”的权限运行，这次修改超出了其权限：{error}",
  edit_above_clearance: "活动“{name}”会用到不存在或无权查看的数据",
};
