// Chinese texts of the project templates.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  title: "行业模板",
  description: "为一个行业备好数据表、标签、人群、画像模板和营销活动。",
  clinic: "医美连锁",
  "clinic.about": "五个数据源归并为一份画像，五类会员各有画像模板，按生命周期运营。",
  beauty: "美妆",
  "beauty.about": "从肤质和偏好出发，生成商品推荐并扩展相似人群。",
  retail: "零售",
  "retail.about": "打通门店与线上行为，找出高价值会员，交给店员跟进。",
  health: "健康管理",
  "health.about": "从体检、问卷和运动数据得出最新值、趋势和分级，推荐套餐并预警风险。",
  install: "安装",
  "install.note": "营销活动保持草稿状态，使用不会真正发送的沙盒渠道。",
  samples: "导入 1,000 位虚构客户的示例数据",
  resume: "继续安装",
  notEmpty:
    "当前集群已有数据表，安装模板可能覆盖现有定义。可以在下方下载文件，或用这条命令生成项目：",
  denied: "请联系管理员或数据工程师安装。",
  noCampaigns: "你没有定义渠道和营销活动的权限，将跳过营销活动。",
  "step.define": "正在创建定义…",
  "step.load": "正在导入 {{table}}…",
  "step.run": "正在计算标签…",
  "failed.load": "{{table}} 的导入已取消。",
  "failed.tag": "标签 {{tag}} 未能算出，原因见标签详情。",
  done: "模板已安装。",
  toTags: "查看标签",
  toCampaigns: "查看营销活动",
  files: "模板文件",
  download: "下载",
};
