// Chinese texts for the message IDs of definitions.
export default {
  dead_letters_hidden: "异常数据包含整行内容，请选择一张你能查看全部字段的数据表",
  merges_pending: "数据已全部导入，客户归并仍在进行，请稍后刷新",
  new_column_shadows:
    "新增字段“{column}”会改变标签“{tag}”的含义，请先修改该标签，或去掉这一列{table:omit}",
  table_has_streams: "数据表“{name}”仍在接收数据（{streams}），请先停止写入",
  breaks_hidden_policy: "此变更会使另一个标签不符合规范，请联系管理员",
  examples_omitted: "未显示示例客户：{error}",
  tasks_above_clearance:
    "活动“{name}”用到的数据高于员工的默认级别，员工将看不到门店的任务。请按用户名分配任务，或提高员工的数据级别",
  outcomes_omitted:
    "标签“{tag}”不包含敏感级别更高的活动和触达的结果；如需全部包含，请将它设为最高级别",
  hidden_tiles_kept: "看板“{name}”保留了 {kept} 个你无权查看的图表",
  dangling_tile: "看板“{dashboard}”引用的{kind:kind}“{name}”已不存在，请移除对应的图表",
  conflicts_with_hidden: "此变更与你无权查看的定义冲突，请联系管理员",
  breaks_tag: "此变更会导致标签“{tag}”无法计算，请先修改该标签：{error}",
  channel_address_missing: "渠道“{name}”的联系方式来源“{source}”不存在，触达将失败",
  unknown_event:
    "数据表“{table}”中没有事件“{event}”，因此不会选中任何记录[，是否想用“{nearest}”？]",
  phone_region_required:
    "无法判断新的客户标识“{name}”中的电话号码属于哪个国家或地区，而且创建后不能更改。请先指定国家或地区",
  existing_violation: "现有{kept}，仍会照常计算",
  concept_in_use: "标签“{other}”已表示 {concept}，请先在该标签上移除，再用于“{tag}”",
  booking_no_show_type: "预约的属性 no_show 必须是一个条件，例如 状态 = '爽约'",
  republished: "已下线的标签“{name}”将重新发布",
  breaks_definition: "此变更会影响 {dependent}：{problem}",
  needs_event_rows:
    "它需要“{table}”的明细记录，而客户属性表每位客户只有一行。请先修改或删除它{what:omit}",
  needs_change: "{error}。请先修改或删除它",
  column_becomes_text:
    "“{table}”的字段“{column}”将变为文本，比较和排序方式会改变，请检查这些标签：{tags}",
  live_tag_blocks_change: "实时标签“{name}”依赖数据表“{table}”，请先将它改为定时更新",
  taken_over: "{kind:kind}“{name}”原本在控制台创建，此定义将取代它，之后不能再在控制台编辑",
  source_not_attributes: "只有客户属性表的字段可以直接作为标签，“{table}”不是{kind:omit}",
  goal_needs_purchase: "还没有定义购买事件，请先定义，或指定目标所在的数据表",
  program_days: "天数不能超过 {max}",
  control_group_size: "全局对照组的比例须在 0 到 50% 之间",
  skip_needs_goal: "要跳过已转化的客户，请先设置转化目标",
  invalid_goal: "转化目标有误：{problem}",
  reference_table: "“{name}”是维表，其数据不属于客户，请另选一张数据表",
  same_definition: "标签“{name}”与已有标签“{other}”的定义相同",
  same_values:
    "标签“{name}”与已有标签“{other}”重复：抽样 {compared:number} 人中有 {agreeing:number} 人一致",
  health_needs_all: "标签健康度基于全部客户，有数据范围的用户无法查看",
};
