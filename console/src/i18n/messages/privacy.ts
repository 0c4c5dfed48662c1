// Chinese texts for the message IDs of erasure and of the export of one person.
export default {
  erasure_without_people: "请至少指定一位客户或一个名单",
  erasure_too_large: "一次最多删除 {limit:number} 项，请分批提交",
  erasure_people_changed: "核对之后这些客户发生了合并或拆分，未删除任何数据，请重新核对",
  erasure_people_unknown: "未找到客户，未删除任何数据：这些身份标识不存在，或此前删除时未作屏蔽",
  erasure_identifier_shared: "该身份标识由多人共用，请改用其他身份标识或 OneID",
  erasure_reference_too_long: "关联单号最多 {limit:number} 个字符",
  erasure_reference_is_personal: "关联单号会保留在回执中，不能包含被删除的身份标识",
  erasure_blocks_without_suppression: "选择“不作限制”时，无法屏蔽未找到的身份标识",
  too_many_erasures: "等待清除的删除请求已达上限 {limit:number} 个，请等待清除完成，并尽量批量提交",
  unknown_erasure: "删除请求 {id} 不存在",
  identifier_not_suppressed: "{identifier} 未被屏蔽",
  person_export_too_large:
    "OneID {oneid} 的数据超过 {limit:number} MiB，请检查是否存在错误合并，或用 SQL 导出明细",
  person_export_needs_clearance: "导出内容包含客户的全部信息，需要“受限”级别的数据权限",
  person_rows_moving: "该客户正在合并或拆分，请稍后重试",
};
