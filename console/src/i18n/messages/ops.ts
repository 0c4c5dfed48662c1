// Chinese texts for the message IDs of the erasure log, the Raft purge and overload.
export default {
  erasure_log_mirror_failed:
    "删除日志暂时无法写入镜像位置，此时从备份恢复可能遗漏最近的删除；系统会自动重试：{problem}",
  purge_awaits_coordinator:
    "无法连接协调节点 {node}，其文件中可能仍有已删除的数据。请启动该节点，或将其移出集群并删除其数据目录",
  restore_conflict:
    "恢复的集群无法重新删除 {people:number} 位客户：他们在备份中还有未被删除的身份标识，可能属于其他客户。请恢复更新的备份，或使用 --restore-conflicts keep 或 --restore-conflicts erase 重启协调节点；主节点日志中列有相关 OneID",
  replaying_erasures:
    "集群刚从备份恢复，正在重新执行备份之后的删除，请稍后重试；若长时间未完成，请联系管理员",
  undo_blocked_by_damage:
    "存储对象已损坏，撤销无法完成。请先运行 tagma cluster repair，再重试此操作（{problem}）",
  paused_by_upgrade: "升级可能改变其触达的人群，原因：{cause}。请检查人群后再继续",
  upgrade_changes_input: "它读取的{kind:kind}“{name}”结果会发生变化",
  upgrade_reaches_more:
    "同意现在对同一媒介的所有字段和渠道生效，因此营销可以触达更多客户，升级时会将其保存为名单“{list}”（{count} 人；最多列出 100 个 OneID：{oneids}）",
  upgrade_incomplete: "以下节点已停止或仍在运行旧版本：{nodes}。请先升级、启动或移除它们",
  sql_canceled: "该查询已被管理员取消",
  sql_query_not_found: "没有使用该 ID 的进行中查询，请查看 `tagma cluster queries`",
  sql_result_unread: "未读完的查询结果过多，该查询已被取消。请重新运行并读完所有行，或加上 LIMIT",
};
