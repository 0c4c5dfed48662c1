// Chinese texts for the message IDs of the log entry that erases people.
export default {
  erasure_entry_too_large: "一次最多只能删除 {limit:number} 个客户或标识，本次有 {count:number} 个",
  erasure_preview_outdated: "客户 {oneid} 在预览之后被合并或拆分。未删除任何数据，请重新预览",
  blocked_identifier_in_use: "要屏蔽的标识现在属于客户 {oneid}。未删除任何数据，请重新预览",
  erasure_waiting: "正在拆分客户、撤销导入或重新解析身份，暂时无法删除，请在完成后重试",
};
