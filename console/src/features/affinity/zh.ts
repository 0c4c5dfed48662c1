// Chinese texts of the affinity page.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  title: "关联分析",
  form: "分析设置",
  result: "分析结果",
  start: "看看哪些商品常被同一批人购买",
  source: "分析对象",
  "source.rows": "按行为",
  "source.tag": "按多值标签",
  tag: "多值标签",
  "tag.none": "没有匹配的多值标签",
  "choose.column": "请选择表示品类或商品的属性",
  "choose.tag": "请选择一个多值标签",
  window: "时间范围",
  limits: "范围",
  items: "参与比较的项数",
  minimum: "每对至少人数",
  none: "没有哪两项被足够多的人同时买过",
  "none.hint": "可以降低每对至少人数，或放宽时间范围和人群。",
  rules: "关联规则",
  "rules.note": "共 {{buyers}} 位购买者。提升度为 2，表示购买比例是全部购买者的两倍。",
  more: "只比较购买人数最多的 {{items}} 项。",
  cut: "只显示提升度最高的 {{rules}} 条。",
  item: "买过",
  "item.any": "全部",
  also: "也买过",
  both: "人数",
  support: "支持度",
  confidence: "置信度",
  lift: "提升度",
  prospects: "尚未购买",
  legend:
    "支持度是两项都买过的人在全部购买者中的占比；置信度是他们在前一项购买者中的占比。点击“尚未购买”，可圈出其余的人做交叉销售。",
  "title.both": "买过{{item}}和{{also}}",
  "title.prospects": "买过{{item}}、未买{{also}}",
};
