// Chinese texts for the message IDs of tag-runs.
export default {
  run_cancelled: "计算 {run} 已取消，没有发布新的标签值",
  no_tags: "还没有标签，请先新建一个",
  tag_deleted_in_run: "标签在计算过程中被删除",
  run_outcome_unknown: "无法确定本次计算是否已发布，请刷新标签页面查看",
  run_not_published: "本次计算未发布，请重新计算（{error}）",
  tag_not_computable: "标签“{tag}”无法计算：{error}",
  run_interrupted: "服务器重启或切换，计算已中断，请重新计算",
  run_ended: "计算 {run} 已经结束",
  no_earlier_version: "标签“{name}”没有更早的版本",
  no_version_of_day: "标签“{tag}”没有保存 {day} 的值，请先回溯计算该日的这些标签：{tags}",
  run_is_backfill: "已回溯计算 {day} 的标签值，{count} 个标签的当前值保持不变",
  tag_sql_failed: "标签“{tag}”的 SQL 执行出错（{problem}）",
  tag_two_values: "标签“{tag}”对同一位客户算出了多个值，请按客户汇总（{examples}）",
  tag_invalid_value: "客户 {person} 的取值不符合标签“{tag}”的类型（{problem}）",
  rows_timeout: "查询超时，请缩短时间范围或减少条件",
};
