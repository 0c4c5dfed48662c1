// Chinese texts for the message IDs of child tables, array tables and guests.
export default {
  parent_needs_unique_key: "“{parent}”没有全表唯一的主键，不能作为主表，请先为它指定订单号等主键",
  parent_has_parent: "“{parent}”已是“{grandparent}”的子表，不能再作为主表：只支持一层",
  parent_cycle: "数据表“{table}”的主表关系形成了循环",
  parent_key_mismatch: "请为“{parent}”的每个主键字段（{key:list}）各指定一个类型相同的关联字段",
  parent_is_built_in: "内置数据表“{parent}”不能作为主表",
  parent_is_fixed: "数据表“{table}”创建后不能添加、更换或取消主表，请先删除它，或另建一张表",
  parent_not_deletable: "“{table}”是“{child}”的主表，请先删除“{child}”",
  table_has_children: "“{table}”是“{child}”的主表，不能修改类型、主键或时间列，请先删除“{child}”",
  child_key_not_allowed: "子表不能设置“{key:key}”",
  child_column_taken: "“{parent}”的子表已自带字段“{column}”，请去掉该字段或换一个名称",
  children_pending: "子表的记录正在归入所属的主表记录，请稍后重试",
  guests_regrouping: "“{table}”中散客的记录正在按订单归并，请稍后重试",
  orders_matching: "业务事件刚刚创建或修改，正在核对各来源中的相同订单，请稍后重试",
  table_waiting_rows:
    "“{table}”有 {rows:number} 行在“{parent}”中还没有对应的记录，导入对应记录后才会计入{noun:omit}",
  array_parent_kind: "数组必须位于明细表中，而“{parent}”不是明细表{kind:omit}",
  array_needs_text_column: "“{parent}”没有文本字段“{column}”：array 必须是存放 JSON 的文本字段",
  array_table_is_read_only: "“{table}”取自“{parent}”中的数组，不能直接导入，请导入“{parent}”",
  derived_name_taken: "[“{of}”所需的]内部名称“{name}”已被占用或超过 128 字节，请换一个名称",
  guests_need_table_keys: "只有明细表可以保留散客记录；如有主键，主键必须全表唯一",
  guests_are_fixed: "“{table}”已有数据，不能修改或取消散客设置，请保留原设置，或另建一张表",
  guests_were_regrouped:
    "“{table}”的散客已按订单重新分组，因此不能更改表的类型和主键范围，请把数据导入新表",
  guests_omitted: "人群和数据范围只包含客户，因此结果不含“{table}”中的散客",
};
