// Chinese texts for the message IDs of erasure and expiry in deliveries.
export default {
  set_holds_erased: "渠道“{channel}”的人群“{set}”中仍有已删除的客户：{problem}",
  set_channel_deleted: "该渠道已被删除",
  set_sync_paused: "同步任务 {id} 已暂停，请继续或取消该任务",
  set_tokens_restored: "该渠道的令牌来自备份，请先测试渠道连接以启用",
  removal_rejected: "渠道拒绝了移除请求（{code}）",
  campaign_expired: "活动“{name}”结束已超过触达记录的保留期限，报告已不可查看",
};
