// Chinese texts for the message IDs of the erasure log and the Raft purge.
export default {
  erasure_log_mirror_failed:
    "删除日志暂时无法写入镜像位置，此时从备份恢复可能遗漏最近的删除；系统会自动重试：{problem}",
  purge_awaits_coordinator:
    "无法连接协调节点 {node}，其文件中可能仍有已删除的数据。请启动该节点，或将其移出集群并删除其数据目录",
  replaying_erasures:
    "集群刚从备份恢复，正在重新执行备份之后的删除，请稍后重试；若长时间未完成，请联系管理员",
};
