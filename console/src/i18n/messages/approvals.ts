// Chinese texts for the message IDs of approvals.
export default {
  change_state: "变更申请 {id} 的状态已改变，不能再执行此操作，请刷新{verb:omit}{state:omit}",
  review_needs_second_user: "审批需要另一位用户。请先保存为草稿，或请运维人员开启登录认证",
  own_change: "不能审批自己的申请，请交给其他有审批权限的用户",
  not_change_author: "只有申请人可以执行此操作",
  empty_change: "申请的内容与现有定义相同，没有需要变更的地方",
  change_too_large: "变更申请过大，请拆分后提交",
  too_many_changes: "待处理的变更申请过多，请先审批或撤回一部分",
  invalid_change_title: "标题须为 1 到 200 个字",
  change_above_clearance: "此变更涉及你无权查看的数据，请管理员提交申请",
  rejection_needs_comment: "请填写驳回原因",
  note_too_long: "备注最多 {limit:number} 个字",
  change_author_without_access:
    "申请人“{author}”已被停用或删除，请由其他用户重新申请{problem:omit}",
  change_reason_hidden: "申请人重新评估后可以看到原因",
  change_not_applicable: "该变更已无法生效：{reason}",
};
