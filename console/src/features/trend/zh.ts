// Chinese texts of trends.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  title: "趋势",
  period: "趋势的时间范围",
  days: "{{days}} 天",
  day: "日期",
  people: "人数",
  withValue: "有值人数",
  transitions: "查看流转",
  first: "系统每天记录一次，从第二天起显示趋势。",
  withheld: "历史数据按全部客户统计，你的数据范围无法查看。",
  redefined: "定义已修改",
  backfilled: "补录",
  "backfilled.note": "空心点是事后补录的历史数据。",
};
