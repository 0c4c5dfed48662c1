// Chinese texts for the message IDs of send times, costs and the approval of sends.
export default {
  invalid_cost: "单价须在 0 到 100000 之间，最多 6 位小数",
  sync_has_no_cost: "同步人群的渠道不发送消息，不能设置单价",
  invalid_send_time: "请填写完整的发送日期和时间，如 2027-03-08 10:00",
  send_time_passed: "发送时间已过，请选择之后的时间，或改为立即发送{time:omit}",
  sync_has_no_max_audience: "人群同步会跟随人群变化，不能设置人数上限",
  audience_above_confirmed:
    "人群现有 {people:number} 人，超过了确认时的上限 {limit:number} 人，请重新核对",
  audience_has_grown:
    "人群已增至 {people:number} 人，超过了确认时的上限 {limit:number} 人。继续将发送给所有人，也可以取消",
  awaiting_approval: "涉及 {people:number} 人，正在等待他人审批",
  edit_awaits_approval: "最近的修改涉及 {people:number} 人，经他人审批后才会生效",
  redefinition_awaits_approval:
    "所用人群的条件在批准后被修改过，涉及 {people:number} 人，正在等待他人重新审批",
  edit_needs_approval:
    "活动“{name}”涉及 {people:number} 人，本次修改经他人审批后才会生效，在此之前活动照常运行",
  approval_rejected: "{reviewer} 驳回了审批申请",
  nothing_to_review: "没有待审批的申请，请刷新",
  review_outdated: "内容已被修改，请重新查看后再审批",
  approval_too_small: "申请人数为 {requested:number} 人，多于批准的 {people:number} 人，请重新审批",
  approval_needs_people: "请填写批准的人数上限",
  approval_needs_content: "审批活动时须指明所查看的内容",
  review_note_too_long: "审批意见不能超过 {limit:number} 字节",
  own_request: "须由他人审批，独立令牌视同其创建者。请联系同时拥有审批和触达权限的其他用户",
};
