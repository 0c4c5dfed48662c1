// Texts of the demo's progress.
import { defineTexts } from "@/i18n";

const en = {
  running: "The demo’s data and tags are ready. Adding {{step}} ({{number}} of {{total}})…",
  progress: "Progress of the demo’s installation",
  complete: "The demo is complete.",
  skipped: "Skipped {{step}}, because of a change made in the meantime: {{error}}",
  failed: "Could not add {{step}}. Restart the server to retry. {{error}}",
  dismiss: "Dismiss",
  "step.campaigns": "campaigns and sends",
  "step.dashboards": "dashboards and analyses",
  "step.history": "the trends of past weeks",
  "step.models": "predictions",
  "step.change": "a change to approve",
};

export const useT = defineTexts("demo", en, {
  running: "示例数据和标签已就绪，正在后台生成{{step}}（第 {{number}} 步，共 {{total}} 步）…",
  progress: "示例安装进度",
  complete: "示例已全部就绪。",
  skipped: "因安装期间的修改，已跳过{{step}}：{{error}}",
  failed: "未能生成{{step}}，重启服务后将重试。{{error}}",
  dismiss: "关闭",
  "step.campaigns": "活动和触达记录",
  "step.dashboards": "看板和分析",
  "step.history": "历史趋势",
  "step.models": "预测标签",
  "step.change": "待审批的变更",
});
