// Chinese texts of consent columns.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  title: "营销授权",
  note: "在这些字段中未同意的客户，不会收到任何触达、活动的营销信息，也不会被同步到外部。",
  unbound: "“{{column}}”像是营销授权，但尚未生效，未同意的客户仍会收到消息。",
  setUp: "设置营销授权",
  change: "修改",
  add: "使用其他字段",
  "state.bound": "已生效",
  "state.unbound": "未生效",
  "state.ignored": "不是营销授权",
  state: "保存后的状态",
  enforce: "启用",
  agrees: "哪些取值表示同意？",
  "agrees.note": "其他取值（包括今后新出现的）均视为不同意。",
  value: "{{value}}（{{rows}} 行）",
  blank: "未填写的客户视为同意",
  "blank.note": "包括不在这张表中的客户。",
  latest: "始终以最后导入的值为准",
  "latest.note": "不勾选时，撤回的授权只能由时间或版本更晚的记录恢复，误传旧文件不会恢复授权。",
  medium: "适用范围",
  "medium.all": "全部营销",
  "medium.email": "邮件",
  "medium.sms": "短信",
  "medium.call": "电话",
  "medium.wechat": "微信和企业微信",
  "medium.push": "App 推送",
};
