// Chinese texts for the message IDs of campaigns.
export default {
  campaign_state: "活动“{name}”的状态已改变，不能再执行此操作，请刷新{state:omit}{verb:omit}",
  campaign_started: "活动“{name}”已经结束，只能修改名称。请另存为新的活动",
  campaign_not_ended: "请先结束活动“{name}”，再删除它{state:omit}",
  entries_missed: "活动停止期间进入人群“{segment}”的客户已无法追溯，没有进入活动",
  campaign_restored: "集群已从备份恢复，继续运行可能重复执行此后的步骤。请核实后再继续，或结束活动",
  load_entries_held:
    "活动“{name}”拦截了 {people:number} 位客户的异常进入，暂不向他们发送：请核实后放行或丢弃",
  load_entries_held_unseen:
    "读取数据表“{table}”的一个活动拦截了异常进入的客户，暂不向他们发送：请联系活动负责人放行或丢弃",
  entries_held: "有 {people:number} 位客户被拦截，请核实后放行或丢弃{cause:omit}",
  held_count_changed:
    "活动“{name}”现在拦截了 {people:number} 人，而不是 {checked:number} 人，请重新核实",
  admit_while_paused: "活动“{name}”已暂停，请先继续运行，再放行",
  step_count: "活动须有 1 到 50 个步骤",
  nested_fallback: "备用渠道不能再设置备用渠道",
  in_step: "步骤 {step}：{error}",
  invalid_start: "开始方式有误，请检查时间、周期或人群（{problem}）",
  invalid_task_outcome: "请选择一个跟进结果{allowed:omit}",
  task_completed: "该任务已经完成{id:omit}{recorded:omit}",
  invalid_task_text: "员工任务的内容有误：{error}{key:omit}",
  task_incomplete: "请为员工任务选择负责人标签，并填写跟进原因",
};
