// Chinese texts of staff tasks.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  title: "我的任务",
  "tab.open": "待跟进",
  "tab.completed": "已完成",
  "empty.open": "今日已完成",
  "empty.note": "活动分配的跟进任务会显示在这里。",
  "empty.completed": "还没有已完成的任务",
  more_other: "另有 {{count}} 个任务未显示。",
  person: "客户 {{oneid}}",
  assignee: "负责人 {{name}}",
  due: "{{when}}到期",
  overdue: "已逾期",
  phone: "手机号",
  script: "建议话术",
  fullProfile: "完整画像",
  record: "记录跟进结果",
  note: "备注",
  "note.optional": "备注（选填）",
  completedBy: "跟进人",
  completedAt: "完成时间",
  "outcome.reached": "已联系",
  "outcome.booked": "已预约",
  "outcome.no_answer": "未接通",
  "outcome.declined": "已拒绝",
  "outcome.dismissed": "无需跟进",
  recorded: "已记录：{{outcome}}",
  waiting_other: "{{count}} 条跟进结果已暂存在本机，恢复连接后会在本页自动提交。",
  rejected: "有一条跟进结果未能保存：{{problem}}",
};
