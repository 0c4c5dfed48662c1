// Chinese texts of recommendation tags.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  column: "推荐对象",
  top: "每人推荐几项",
  tags: "参考标签",
  "tags.hint": "如肤质、年龄段",
  only: "候选范围",
  "only.hint": "输入后按回车，留空为全部",
  value: "标签值",
  includeBought: "包含已经买过的",
  withReasons: "生成带理由的推荐语，可用于消息",
  "reasons.hint": "{item} 是推荐的内容，{because} 是促成推荐的购买记录或标签值。",
  "reason.purchase": "因购买推荐",
  "reason.tag": "因标签推荐",
  "reason.default": "其他情况",
  "reason.tag.hint": "留空则不在推荐语中提及标签值",
  "example.purchase": "买过{because}的顾客也常选{item}",
  "example.default": "为您推荐{item}",
};
