// Chinese texts for the message IDs of identities and lists.
export default {
  invalid_person_reference: "“{text}”不是有效的客户标识，请写作“类型:值”，如 phone:13800000000",
  empty_identifier: "请填写客户标识",
  unknown_identifier_type: "没有“{name}”这种客户标识，可用的有：{known}",
  identifier_not_oneid: "请填写手机号等客户标识，而不是 OneID {oneid}",
  change_not_applied: "操作已提交，数据仍在迁移，请稍后刷新{index:omit}",
  too_many_linked_rows: "与客户 {person} 关联的数据过多，无法处理",
  list_too_long: "名单最多包含 {limit:number} 个客户标识",
  not_merged:
    "该客户没有被合并到其他客户。如果多个账号从一开始就属于同一客户，请将其标识类型设为唯一，再重新解析身份",
  merge_pending: "上一次合并尚未完成，请稍后重试",
  same_person: "两者已经是同一位客户",
  people_separated: "这两位客户曾被手动拆分，请先解除拆分限制",
  people_not_separated: "这两位客户之间没有拆分限制",
  not_quarantined: "该客户标识未被隔离{kind:omit}{value:omit}",
  identities_busy: "客户归并正在调整，请稍后重试",
  invalid_digest: "不是有效的哈希值（MD5 为 32 位、SHA-256 为 64 位十六进制数）",
  hashed_form_changed:
    "客户标识“{name}”是“{plain}”的哈希形式，算法和写法不能修改或取消；如需其他形式，请新建一种客户标识",
  hashed_form_without_plain_type: "客户标识“{name}”对应的“{plain}”必须是已定义的明文客户标识",
  hashed_form_without_spelling:
    "客户标识“{name}”是手机号的哈希，请用 spelling 指明号码的写法：national、e164 或 e164_digits",
  hashed_form_with_spelling: "“{plain}”不是手机号，请去掉客户标识“{name}”的 spelling",
  hashed_form_without_region:
    "“{plain}”没有设置地区，客户标识“{name}”不能使用 national 写法，请改用 e164 或 e164_digits",
  hashed_form_repeated: "客户标识“{name}”和“{other}”是“{plain}”的同一种哈希形式，请只保留一种",
  hashed_form_unconfirmed:
    "数据表暂时不能使用客户标识“{name}”：定义它之前的删除请求、拒绝记录和静态名单不包含它的哈希值。请先单独定义它，用明文重新提交这些记录，再为它加上 confirmed: true",
  hashed_form_reresolves:
    "定义“{names}”后会重新归并客户：为现有客户补上哈希值，并对他们应用当前的全部归并规则",
  identifier_added:
    "数据表“{table}”的“{column}”将成为客户标识，查看它需要明文权限。已有数据在运行 tagma identity re-resolve 后才会按它合并，可先用 tagma plan 预览",
  identifier_added_during_reresolution: "正在重新解析身份，请完成后再为数据表“{table}”添加客户标识",
  lookup_too_large: "查询结果超过 {limit:number} MiB，请减少客户数或标签数",
  address_is_digest: "“{name}”是“{identifier}”的哈希值，不能作为发送地址，请改用明文字段",
  unmerge_too_large:
    "客户 {loser} 由 {count:number} 位客户合并而成，一次最多拆分 {limit:number} 位，请先拆分并入它的客户",
};
