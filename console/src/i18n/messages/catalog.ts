// Chinese texts for the message IDs of catalog.
export default {
  in_definition: "{kind:kind}“{name}”：{problem}",
  last_admin: "不能删除、停用、降级最后一位管理员，也不能为其设置数据范围。请先添加另一位管理员",
  token_name_in_use: "已有名为“{name}”的有效令牌（ID 为 {other}），请先吊销它，或换一个名称",
  user_disabled: "用户“{name}”已停用",
  too_many_tokens: "每位用户最多持有 {limit} 个有效的个人令牌，请先吊销一个",
  password_changed: "密码刚刚已被修改，请重新登录",
  invalid_account_name: "名称须为 1 到 {limit} 个小写字母、数字或 . _ @ -，且以字母或数字开头",
  definitions_changed: "其他人刚刚修改了定义，请重试{changed:omit}{planned:omit}{name:omit}",
  built_in_table: "“{name}”是内置数据表的名称，请换一个名称",
  tag_kind_changed: "标签“{name}”的类型不能从{from:type}改为{to:type}，请另建一个标签",
  upgrade_required:
    "升级所有节点并确认升级（tagma cluster finalize）后才能使用此功能{table:omit}{needed:omit}{level:omit}{field:omit}",
  version_outdated:
    "数据表“{table}”已转换，标签“{name}”不能回滚到实时版本 {version}。请改回当时的定义后重新计算",
  frozen_list: "“{name}”是静态人群，不能增删成员",
  manual_table_in_use:
    "手工标签“{tag}”要用的数据表“{table}”已存在且结构不同，请换一个标签名称，或删除该表",
  read_only_table: "数据表“{table}”由系统维护，不能写入或修改",
  table_being_loaded: "数据表“{table}”正在导入数据，请等待导入完成，或先撤销该次导入{loads:omit}",
  table_being_deleted: "数据表“{table}”正在删除，请稍后重试",
  stream_not_undoable: "“{name}”（编号 {number}）是数据流，只有文件导入可以撤销",
  load_already_undone: "导入 {number}（{file}）已经撤销{index:omit}",
  load_incomplete: "导入 {number}（{file}）尚未完成，请重新上传该文件",
  load_is_summary: "导入 {number} 是早期导入的汇总，已无法撤销",
  load_too_old: "导入 {number}（{file}）由旧版本完成，不支持此操作",
  events_not_replaceable:
    "数据表“{table}”只能追加，不能整表替换。请先为它指定主键，或转换为客户属性表{flag:omit}",
  replaced_by_later_load: "数据表“{table}”已被更晚的导入替换，请重新上传文件",
  load_in_between:
    "导入 {number}（{file}）晚于本次文件，其数据会留在“{table}”中。请先撤销它，或重新上传全部文件",
  concurrent_change: "其他人同时修改了这项内容，请刷新后重试",
  run_error_hidden: "计算失败，具体原因请询问管理员",
  column_removed: "已有数据包含字段“{column}”，不能删除该字段",
  column_narrowed: "字段“{column}”不能从{from:type}改为{to:type}，请保留原类型，或另加一个字段",
  new_key_column: "已有数据没有字段“{column}”，不能把它设为主键",
  table_setting_fixed: "数据表“{table}”创建后不能修改“{key:key}”，请另建一张表",
  time_out_of_range: "日期须在公元 1 年到 9999 年之间",
};
