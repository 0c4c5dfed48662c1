// Chinese texts of the library of saved messages.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  title: "文案库",
  new: "新建文案",
  empty: "还没有文案",
  "empty.note": "文案写一次，就能在各次触达和活动中反复使用。",
  kind: "渠道类型",
  content: "内容",
  preview: "预览",
  "preview.noChannel": "接入这种类型的渠道后，即可用真实客户预览。",
  "preview.channel": "预览渠道",
  incomplete: "请填写名称和必填项。",
  copyNote: "触达和活动使用的是文案的副本，这里的修改不会影响它们。",
  repository: "由代码仓库维护",
  "repository.note": "这条文案由代码仓库维护，可以另存为副本。",
  copyOf: "{{title}}（副本）",
  saveCopy: "另存为副本",
  "delete.label": "删除{{title}}",
  "delete.title": "删除“{{title}}”？",
  "delete.note": "已使用这条文案的触达和活动不受影响。",
  use: "从文案库选择",
  "use.none": "文案库中没有适用于这个渠道的文案。",
  "use.search": "搜索文案",
  save: "存入文案库",
  replace: "替换",
  "replace.note": "文案库中已有同名文案，保存后将替换它。",
  saved: "已保存“{{title}}”",
};
