// Texts of the choice of the cluster's time zone.
import { defineTexts } from "@/i18n";

const en = {
  title: "Choose the time zone before adding data",
  why: "This server runs in UTC, but you are in {{zone}}. Days, schedules and quiet hours follow the server’s zone, which cannot change once a table exists.",
  "auto.title": "The time zone will be {{zone}}",
  "auto.why":
    "Your first data sets it from your browser. Days, schedules and quiet hours follow it, and it cannot change once a table exists.",
  askAdmin: "Ask an administrator to set it first.",
  use: "Use {{zone}}",
  other: "Choose another zone",
  current: "Time zone: {{zone}}. It can be changed until the first table exists.",
  change: "Change",
  zone: "Time zone",
  set: "Set",
};

export const useT = defineTexts("timezone", en, {
  title: "导入数据前，请先确认时区",
  why: "服务器当前使用 UTC，而你所在的时区是{{zone}}。按天统计、定时任务和免打扰时段都以服务器时区为准，有了数据表之后就不能再改。",
  "auto.title": "时区将设为{{zone}}",
  "auto.why":
    "首次导入数据时会按你的浏览器自动设置。按天统计、定时任务和免打扰时段都以它为准，有了数据表之后就不能再改。",
  askAdmin: "请先联系管理员设置。",
  use: "使用{{zone}}",
  other: "选择其他时区",
  current: "时区：{{zone}}。创建第一张数据表之前可以更改。",
  change: "更改",
  zone: "时区",
  set: "确定",
});
