// The summary of a send, a sync, a campaign or an export that is about to start.
export default {
  launch_campaign_audience: "当前有 {people:number} 人可进入活动；各步骤按全部到达该步骤估算",
  launch_sampled: "各步骤的人数按 1/{buckets} 抽样估算",
  launch_step: "步骤 {step}：{action}",
  launch_message: "通过渠道“{channel}”发送消息（{purpose}）",
  launch_sync: "通过渠道“{channel}”同步到“{set}”（{purpose}）",
  launch_alert: "通过渠道“{channel}”提醒员工",
  launch_task: "生成跟进任务，负责人取自标签“{tag}”（{purpose}）",
  launch_fallback: "未送达时，{action}",
  launch_for_marketing: "营销",
  launch_for_service: "服务",
  launch_for_operations: "内部业务",
  launch_topic: "主题：{topic}",
  launch_content: "{field:key}：{text}",
  launch_owner: "{owner}：{tasks:number} 个任务",
  launch_other_owners: "其他 {owners:number} 位负责人：{tasks:number} 个任务",
  launch_no_owner: "没有负责人：{tasks:number} 个任务",
  launch_export_omits: "文件中不含已拒绝或属于全局对照组的 {people:number} 人",
  export_internal_and_shared: "导出不能既“仅供内部使用”又“提供给第三方”，请只选择一项",
  campaign_key_empty:
    "“{table}”的所有记录在“{key}”中都没有值，因此没有记录会被计入。请改用其他字段区分记录，或不按字段区分",
  campaign_assignee_empty:
    "没有客户在标签“{tag}”中有值，因此任务都没有负责人。请先为该标签赋值，或改用其他标签指定负责人",
  control_group_leaves_set:
    "全局对照组不接受营销，因此约 {people:number} 人将从渠道“{channel}”的“{set}”中删除",
  control_group_leaves_hidden_sets: "对照组的客户还会从你无权查看的 {sets:number} 个同步目标中删除",
};
