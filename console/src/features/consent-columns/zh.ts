// Chinese texts of consent columns.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  title: "营销授权",
  note: "在这些字段中拒绝的客户，不会收到任何触达、活动的营销信息，也不会被同步到外部。",
  unbound: "“{{column}}”可能是营销授权。确认其含义之前，营销信息暂停发送。",
  setUp: "设置营销授权",
  change: "修改",
  add: "使用其他字段",
  "state.bound": "已生效",
  "state.unbound": "待确认，营销暂停",
  "state.ignored": "不是营销授权",
  state: "保存后的状态",
  enforce: "启用",
  agrees: "哪些取值表示同意？",
  "agrees.note": "常见的同义写法（如“是”与 Y）也算同意，其他取值均视为不同意。",
  value: "{{value}}（{{rows}} 行）",
  blank: "从未表态的客户也接收营销信息",
  "blank.note": "不勾选时，客户须在任一字段中同意，或已登记同意。",
  latest: "始终以最后导入的值为准",
  "latest.note": "不勾选时，撤回的授权只能由时间或版本更晚的记录恢复，误传旧文件不会恢复授权。",
  medium: "适用范围",
  topic: "主题",
  "topic.note": "适用于所有主题时请留空。",
  "medium.all": "全部营销",
  "medium.email": "邮件",
  "medium.sms": "短信",
  "medium.call": "电话",
  "medium.wechat": "微信和企业微信",
  "medium.push": "App 推送",
};
