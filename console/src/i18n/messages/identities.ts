// Chinese texts for the message IDs of identities and lists.
export default {
  invalid_person_reference: "“{text}”不是有效的客户标识，请写作“类型:值”，如 phone:13800000000",
  empty_identifier: "请填写客户标识",
  unknown_identifier_type: "没有“{name}”这种客户标识，可用的有：{known}",
  identifier_not_oneid: "请填写手机号等客户标识，而不是 OneID {oneid}",
  change_not_applied: "操作已提交，数据仍在迁移，请稍后刷新{index:omit}",
  too_many_linked_rows: "与客户 {person} 关联的数据过多，无法处理",
  list_too_long: "名单最多包含 {limit:number} 个客户标识",
  not_merged: "该客户没有被合并到其他客户，无需拆分",
  merge_pending: "上一次合并尚未完成，请稍后重试",
  same_person: "两者已经是同一位客户",
  people_separated: "这两位客户曾被手动拆分，请先解除拆分限制",
  people_not_separated: "这两位客户之间没有拆分限制",
  not_quarantined: "该客户标识未被隔离{kind:omit}{value:omit}",
  identities_busy: "客户归并正在调整，请稍后重试",
  unmerge_too_large:
    "客户 {loser} 由 {count:number} 位客户合并而成，一次最多拆分 {limit:number} 位，请先拆分并入它的客户",
};
