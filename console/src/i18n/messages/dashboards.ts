// Chinese texts for the message IDs of dashboards.
export default {
  dashboard_has_hidden_tiles: "看板“{name}”上有你无权查看的图表，请联系管理员删除",
  dashboard_full: "看板“{name}”最多只能有 {limit:number} 个图表（含你无权查看的图表）",
  tile_target_unknown: "{kind:kind}“{name}”不存在，请把它从看板上移除{dashboard:omit}",
  tile_view_kind: "“{name}”不能添加到看板，请选择事件分析、漏斗、留存或路径",
  tile_text_tag: "文本标签“{name}”没有趋势，请换一个标签",
};
