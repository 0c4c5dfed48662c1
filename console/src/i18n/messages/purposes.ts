// Chinese texts for the message IDs of consent and purposes, and of tag errors after an erasure.
export default {
  consent_column_missing:
    "数据表“{table}”的营销授权字段已不存在，营销信息暂停发送。请恢复该字段，或在发送规则中停用它",
  consent_values: "请选择表示同意的取值：1 到 100 个，每个不超过 200 字节",
  consent_refusals_kept:
    "“{column}”中已记录的 {accounts:number} 个账号的拒绝仍然有效。如果该字段并非营销授权，请解除这些拒绝并填写原因",
  lift_needs_unbound_column: "“{column}”仍在绑定中，或从未绑定。解绑后才能解除整个字段的拒绝",
  consent_behind:
    "“{table}”正在写入大批量变更，暂时缺少部分拒绝记录，请稍后重试。营销发送和导出已排除这些客户",
  consent_undated:
    "数据表“{table}”没有时间或版本字段，客户一旦拒绝，之后的文件即使写着同意也不生效。如果从不导入旧文件，可改为以最新一行为准",
  consent_order_unknown:
    "“{column}”中有 {accounts:number} 个账号在拒绝后又出现同意，但其时间并不更晚，因此仍视为拒绝。请导入每次变更的时间、改为以最新一行为准，或解除这些拒绝",
  lift_needs_reason: "请填写解除或覆盖拒绝的原因，不超过 500 字节",
  invalid_topic: "主题须为 1 到 64 字节的单行文字，首尾不能有空格",
  address_is_computed:
    "渠道“{channel}”的地址来自计算得到的标签，且不是身份标识，合并客户时可能丢失退订记录。请改用数据表字段作为地址",
  consent_undecided:
    "“{table}”的“{column}”可能是营销授权，营销信息暂停发送。请在发送规则中启用该字段，或标记为不是营销授权",
  consent_undecided_hidden:
    "有一个敏感字段可能是营销授权，营销信息暂停发送。请有权查看的用户在发送规则中确认其含义",
  consent_respelled:
    "“{column}”出现了新的取值 {values}，且没有一行表示同意，这些客户都会被视为拒绝营销。请在营销授权中添加表示同意的取值（{command} --agrees 取值），或将表示拒绝的取值改为“拒绝”",
  service_sync: "人群同步不能设为服务通知，请改为指定用途",
  service_with_purpose: "service 是 purpose: service 的简写，两者只需填写一个",
  medium_not_applicable: "此渠道的触达方式固定为 {medium}，不能修改",
  unknown_delivery_purpose:
    "用途必须是 marketing（营销）、service（服务）或 operations（内部业务）",
  because_unreachable: "此人已取消关注，或已删除该员工",
  why_no_task: "未生成跟进任务：{cause}",
  why_no_tag: "未设置该步骤的标签：{cause}",
  redacted_by_erasure: "此后有客户数据被删除，错误详情已一并清除。请重新计算该标签",
  purpose_segment_broken:
    "视为拒绝的人群无法计算，请修正该人群，或在隐私设置中改选其他人群{purpose:omit}",
  refusals_need_people: "请选择一份名单，或填写 1 到 {limit:number} 位客户",
  in_refusal_entry: "第 {entry:number} 条：{problem}。未做任何更改",
  refusal_without_person: "第 {entry:number} 条未找到对应的客户，未做任何更改",
  refuses_personalization: "该客户已拒绝个性化推荐，没有评分",
};
