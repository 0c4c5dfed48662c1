// Chinese texts for the message IDs of connectors.
export default {
  contacts_unlicensed: "有 {count:number} 名员工没有企业微信互通许可，其客户未更新",
  contact_tags_unknown:
    "有 {count:number} 个标签（如“{example}”）未导入：企业微信未向此应用提供其名称。请用企业标签代替规则组标签",
  contact_tags_ambiguous:
    "不同标签组中有同名标签，在 tags 字段中无法区分。请为数据表添加文本字段 grouped_tags，下次同步会自动填入",
  contacts_without_unionid:
    "所有联系人都没有 UnionID，无法与会员归并。请绑定本企业的微信开放平台账号（企业微信中为“微信开发者ID”）",
  contact_callbacks_missing:
    "新增了 {count:number} 个联系人，但未收到任何回调。请检查回调地址；企业微信还需勾选“外部联系人变更回调”",
  contacts_unassigned_unknown: "无法从企业微信获取离职员工的客户，这些客户将视为已流失：{error}",
  contact_deletions_held:
    "{stored:number} 个联系人中有 {rows:number} 个已不在列表中，暂未删除。请检查应用的可见范围，或确认删除",
  contact_table_differs: "数据表“{table}”已存在，且字段或主键不符。请换一个表名，连接器会自动建表",
  contact_table_shared: "名称和数据表都不能与连接器“{other}”相同",
  callback_disables_menus:
    "启用“{name}”的回调地址后，公众号后台的菜单和自动回复会失效，原服务器也不再收到消息。如需保留原服务器，请填写转发地址",
  connector_awaits_table: "在创建数据表“{table}”之前，连接器“{name}”会拒绝所有请求",
  requests_hidden: "请求中可能包含任何数据，需要最高密级才能查看",
  requests_refused:
    "最近 7 天有请求被拒绝（累计 {count} 次），发送方可能不会重发。请检查密钥和最近一次错误，并导入缺失的数据",
  webhook_signature:
    "签名缺失或有误：请求头“{header}”应为请求体的 HMAC-SHA256（十六进制或 Base64）",
  webhook_not_json: "请求体必须是 JSON（{problem}）",
  webhook_too_deep: "请求体中的数组和对象最多嵌套 {limit} 层",
  webhook_no_records: "“{path}”必须是对象，或最多包含 {limit} 个对象的数组。请检查记录的路径",
  request_fields_missing:
    "最近的请求中 {columns} 没有值，已存为空值。如果发送方修改了字段名，请更正字段映射",
  webhook_no_event: "请求的“{path}”中没有事件名称",
  webhook_rows_too_large: "一次请求的数据最多 4 MiB，请减少记录数",
  webhook_whole_deletion: "该发送方的删除请求只能包含 ID",
  webhook_needs_key: "发送方可能重复发送请求，因此“{table}”不能是事件表或数组表",
  webhook_without_version: "数据表“{table}”没有版本字段，迟到的请求会覆盖较新的数据",
  webhook_sample_without_key: "示例中没有 id 之类的字段。请设置记录的路径，或自行创建数据表",
  connector_paused: "连接器“{name}”已暂停，请先恢复",
  connector_duplicate: "连接器“{other}”已在把同一数据源导入这张表",
  connector_cursor_changed:
    "修改增量字段会把全部数据重新导入“{table}”；如确有需要，请另建一个连接器",
  connector_keeps_position:
    "连接器“{name}”的查询或数据库已改变，但仍从原来的位置继续，不会读取更早的数据",
  object_doubtful: "请检查文件“{url}”的读取结果（{doubt}）",
  dump_may_revert:
    "表“{table}”在 {time} 有过变更，无法根据版本判断先后。早于该时间导出的全量数据会覆盖之后的变更；如果是这样，请撤销这次导入，或导入更新的数据",
  object_deletions_held:
    "已导入“{url}”，但没有删除该文件中缺少的 {rows} 行，请核实后确认删除{reason:omit}{name:omit}",
  reread_rejected: "重新读取的数据中有 {rows} 行未入表：取值有误、主键为空或没有有效的客户标识",
  null_cursor_skipped:
    "有 {nulls} 行的“{cursor}”为空，未被导入。请为数据表指定主键，或改用不为空的增量字段{coalesce:omit}",
  null_cursor_reread: "有 {nulls} 行的“{cursor}”为空，每次同步都会重新读取{coalesce:omit}",
  future_cursor: "有 {future} 行的“{cursor}”是未来的时间，届时才会读取。请检查数据或数据库的时区",
  late_rows_missed: "数据表“{table}”没有保存“{cursor}”，延迟提交的数据会被遗漏，请添加该字段",
  columns_not_loaded: "数据表“{table}”没有字段 {columns}，这些列未被导入",
  source_changed:
    "查询或数据库已改变，为避免重复，没有重新读取更早的数据。请为数据表指定主键后执行全量比对{remedy:omit}",
  unmatched_rows:
    "部分数据的增量字段没有更新或延迟提交，为避免重复未被导入。请为数据表指定主键后执行全量比对{remedy:omit}",
  last_comparison: "上次比对：{count} {finding}",
  held_by_default:
    "行在数据源中已不存在，但仍计入统计。如果确已删除，请将 missing 设为 delete；如果只是归档或被筛除，请设为 keep",
  held_shared_table: "行在数据源中已不存在，但该表还有其他来源的数据，因此未删除",
  held_unusual_share:
    "行在数据源中已不存在，在全表 {rows} 行中占比异常，因此未删除。请检查查询后确认删除{compare:omit}",
  compared_invalid: "行未入表：取值有误、主键为空或没有有效的客户标识",
  compared_uncleared: "位客户仍保留着数据源中已清空的值",
  compared_undeletable: "行在数据源中已不存在，但对应客户没有可用的标识，因此未删除",
  invalid_connector_setting: "“{key:key}”的设置有误（{problem}）",
};
