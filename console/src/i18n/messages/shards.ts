// Chinese texts for the message IDs of purging stored data.
export default {
  purge_waits_for_backup: "正在备份，备份结束后将继续清除数据",
  shard_has_no_worker: "分片 {shards} 当前没有可用的计算节点，请查看集群状态",
};
