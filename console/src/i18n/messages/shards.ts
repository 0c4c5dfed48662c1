// Chinese texts for the message IDs of purging stored data.
export default {
  purge_waits_for_backup: "正在备份，备份结束后将继续清除数据",
};
