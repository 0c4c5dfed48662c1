// Chinese texts of the problems of tables.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  problem: "数据表“{{table}}”有问题：{{reason}}。用到它的统计可能有误。",
  actions: "处理“{{table}}”的数据问题",
  undo: "撤销导入",
  settle: "数据无误",
  settled: "已确认“{{table}}”的数据无误。",
  askEngineer: "请联系负责导入数据的同事核对。",
};
