// Chinese texts that the funnel and retention pages share.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  form: "分析设置",
  result: "分析结果",
  audience: "分析人群",
  "audience.hint": "不加条件时分析全部客户。",
  "audience.empty": "没有客户满足“分析人群”的条件",
  incomplete: "未填完的步骤和条件没有参与计算，补全或删除后才能保存。",
  formula: "自定义条件",
  "formula.replace": "重新选择",
  "starters.business": "业务事件",
  "starters.saved": "已保存",
  starters: "在左侧选择事件，或从最常见的事件开始。",
  "noEvents.title": "还没有事件数据",
  "noEvents.description": "需要一张带时间列的表，例如订单或到店记录。",
  "noEvents.action": "上传文件",

  views: "已存视图",
  noViews: "还没有保存的视图",
  new: "新建分析",
  edited: "修改未保存",
  save: "保存视图",
  saveAs: "另存为新视图",
  saved: "已保存“{{name}}”",
  missing: "视图“{{name}}”不存在",
  "name.missing": "请输入名称，至少包含一个文字或数字。",
  "name.taken": "已有同名视图。",
  conflict: "你编辑期间，该视图已于 {{time}} 被修改，当前内容如下：",
  overwrite: "用我的版本覆盖",
  "delete.title": "删除“{{name}}”？",
  "delete.note": "删除后所有用户都无法再打开该视图，由它保存的人群不受影响。",
  weekStart: "每周的第一天",
  "weekStart.monday": "每周从周一开始",
  "weekStart.sunday": "每周从周日开始",
};
