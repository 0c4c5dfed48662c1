// Chinese texts for the message IDs of tracked links and saved messages.
export default {
  no_link_url: "消息含有短链接，但服务器还没有对外地址。请运维人员用 --link-url 或 --http-url 设置",
  unknown_link: "链接无效或已过期",
  library_full: "文案库已满（最多 8 MiB），请先删除一些文案",
  message_name_not_allowed: "不能使用“{name}”作为文案名称，请换一个名称",
};
