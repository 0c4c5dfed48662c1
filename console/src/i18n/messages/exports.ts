// Chinese texts for the message IDs of scheduled exports.
export default {
  invalid_export: "定时导出“{name}”：{problem}",
  export_destination: "导出位置：{problem}",
  export_segment: "人群“{name}”：{error}",
  export_gap:
    "定时导出“{name}”的快照只保留 {max_age}，有时会没有可用的快照。请延长保留时间或提高导出频率",
  export_masked: "你没有查看明文的权限，定时导出“{name}”中的客户标识会被脱敏",
  export_deletes_snapshots: "删除定时导出“{name}”会同时删除它的 {count} 个快照",
  export_paused: "定时导出“{name}”已暂停，请先恢复",
  export_restored: "定时导出“{name}”来自备份。确认原集群不再写入后，请先接管",
  export_interrupted: "导出因重启或主节点切换而中断",
  export_file_missing:
    "导出位置中缺少“{path}”。所有协调节点必须能访问同一位置，且清单写入前不能移动文件",
  export_awaits_erasure: "来自已删除客户的标签值仍在清除中，请稍后重试",
  export_too_many_snapshots: "过期快照无法删除，在此之前不会写入新的快照",
  export_not_purged: "定时导出“{name}”无法删除它的快照",
  export_without_author: "该定时导出是在未启用认证时定义的，没有负责账号，请先接管",
  export_author_without_access:
    "负责账号“{author}”已无权访问，请恢复其权限，或由其他账号接管{problem:omit}",
  export_grant_changed: "写入快照期间，负责账号的权限发生了变化",
  export_error_hidden: "该错误涉及你无权查看的数据",
};
