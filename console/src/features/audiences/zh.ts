// Chinese texts of the audience list.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  title: "人群",
  create: "新建人群",
  upload: "上传名单",
  search: "搜索名称、负责人或描述",
  kind: "类型",
  "kind.all": "全部",
  "kind.dynamic": "动态",
  "kind.frozen": "冻结",
  "kind.uploaded": "上传",
  size: "人数",
  share: "占比",
  readers: "被引用",
  changed: "更新时间",
  failed: "无法计算",
  repository: "由代码仓库管理",
  actions: "{{name}} 的操作",
  refine: "在此基础上圈选",
  "empty.title": "还没有人群",
  "empty.description": "用标签和行为圈选一个人群，或上传一份名单。",
  "noMatch.search": "没有与“{{search}}”匹配的人群",
  "noMatch.kind": "没有类型为“{{kind}}”的人群",
  clearFilters: "清除筛选",
  "delete.title": "删除“{{name}}”？",
  "delete.dynamic": "将删除它的圈选条件，客户数据不受影响。",
  "delete.list": "删除后名单成员无法恢复，客户数据不受影响。",
  "delete.blocked": "以下内容正在引用它，暂时不能删除：",
  "delete.done": "已删除“{{name}}”",
};
