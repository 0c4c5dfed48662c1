// Chinese texts of the lifecycle page.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  title: "生命周期",
  tag: "标签",
  from: "起始版本",
  to: "结束版本",
  audience: "人群",
  version: "版本 {{version}} · {{time}}",
  noTags: "还没有已计算的分类标签",
  "noTags.action": "前往标签",
  layers: "分层",
  oneVersion: "标签再次计算后即可查看流转。",
  "oneVersion.due": "标签将于 {{time}} 再次计算，之后即可查看流转。",
  flow: "分层流转",
  "flow.note": "点击连线或人数，查看对应客户。",
  changedOnly: "只看发生变化的客户",
  unchanged: "这两个版本之间没有客户发生变化",
  matrix: "流转矩阵",
  "matrix.note": "原分层（行）的客户中，流向各新分层（列）的比例和人数。",
  earlier: "原分层",
  people: "人数",
  total: "合计",
  change: "净变化",
  "title.cell": "{{tag}}：{{from}} → {{to}}",
  "title.layer": "{{tag}}：{{value}}（版本 {{version}}）",
};
