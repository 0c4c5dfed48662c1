// Chinese texts for the message IDs of maximum ages.
export default {
  invalid_max_age: "保留期限“{text}”无效：请填写 1 到 {days:number} 天，例如 730d",
  reference_max_age: "参考数据表的行不属于任何客户，不能设置保留期限",
  time_after_expiry:
    "数据表“{table}”的数据已开始按导入时间过期，不能再指定时间列，请将数据导入新的数据表",
  load_expired: "导入记录 {number}（{file}）已超过数据表“{table}”的保留期限，无法撤销",
  time_with_max_age:
    "更换数据表“{table}”的时间列可能使数据过期：请先取消保留期限，更换时间列后再重新设置",
  max_age_unplanned: "{warning}。请在数据表页面确认缩短保留期限",
  max_age_removed:
    "数据表“{table}”将取消 {max_age:age}的保留期限，今后的数据会永久保留；已过期的数据仅在回收站保留期内恢复",
  max_age_by_arrival: "数据表“{table}”没有时间列，导入超过 {max_age:age}的数据将被永久删除",
  max_age_deletes_rows:
    "保留期限为 {max_age:age}：数据表“{table}”的 {rows:number} 行中，将按“{time}”永久删除 {expired:number} 行",
  max_age_deletes_uncounted: "数据表“{table}”中“{time}”早于 {max_age:age}前的数据将被永久删除",
  reads_beyond_max_age:
    "数据表“{table}”只保留 {max_age:age}的数据，以下{kind:kind}可能用到更早的数据，今后只按剩余数据计算：{names:list}",
  not_in_trash: "回收站中没有数据表“{table}”",
  table_in_trash: "数据表“{table}”在回收站中，请先恢复或永久删除",
  table_being_undone: "数据表“{table}”有导入记录正在撤销，请稍后重试",
  trash_purge_ambiguous: "回收站中有多项名为“{table}”的内容，请选择其中一项",
  trash_has_only_rows: "数据表“{table}”未被删除，如需找回过期数据，请延长其保留期限",
  trash_ambiguous: "回收站中有多张名为“{table}”的数据表，请选择其中一张",
  restored_name_taken: "名称“{table}”已被使用，无法恢复数据表：请先删除占用该名称的对象",
  restored_parent_missing: "无法恢复数据表“{table}”：请先恢复其父表“{parent}”",
  anonymous_expiry_incomplete: "清理匿名访客需要同时设置保留期限和视为匿名的标识",
};
