// Chinese texts for the message IDs of purposes, and of tag errors after an erasure.
export default {
  redacted_by_erasure: "此后有客户数据被删除，错误详情已一并清除。请重新计算该标签",
  purpose_segment_broken:
    "视为拒绝的人群无法计算，请修正该人群，或在隐私设置中改选其他人群{purpose:omit}",
  refusals_need_people: "请选择一份名单，或填写 1 到 {limit:number} 位客户",
  in_refusal_entry: "第 {entry:number} 条：{problem}。未做任何更改",
  refusal_without_person: "第 {entry:number} 条未找到对应的客户，未做任何更改",
  refuses_personalization: "该客户已拒绝个性化推荐，没有评分",
};
