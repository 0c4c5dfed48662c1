// Chinese texts for the message IDs of live tags.
export default {
  live_model: "相似人群和推荐标签需要用全部客户训练，不能实时更新，请改为定时更新",
  live_manual: "手工标签修改后立即生效，无需开启实时更新",
  live_keeps_last: "实时更新的标签不能保留上一次的值，请关闭其中一项",
  live_not_per_person:
    "这段 SQL 需要在客户之间比较（如排名、整体平均值），不能实时更新。请把门槛改为固定数值，或改为定时更新",
  live_needs_ticks:
    "实时标签的时间范围默认每天零点滚动。要按小时或分钟统计，请把“定时更新”设为每小时或更频繁，或改为按天统计",
  live_reads_itself: "实时标签“{tag}”直接或间接用到了它自己，请去掉这个引用，或关闭实时更新",
  list_in_live_rule:
    "实时标签的分层条件不能使用静态人群（含引用的人群），请关闭实时更新，或在圈选时再与静态人群组合",
};
