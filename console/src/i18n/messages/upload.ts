// Chinese texts for the message IDs of uploads and table conversions.
export default {
  upload_above_clearance:
    "数据表“{table}”中有超出你的密级的列，上传可能会覆盖它们。请联系管理员提高密级或代为导入",
  conversion_after_deletions:
    "数据表“{table}”曾删除过数据或被整表替换，转换后这些数据会重新生效，因此不能转换。请把数据导入一张新表",
  conversion_with_connector:
    "连接器“{connector}”正在向数据表“{table}”写入数据，请先删除该连接器再转换",
  conversion_unchecked: "未能统计数据表“{table}”转换后的行数：{error}",
  conversion_null_keys:
    "数据表“{table}”的 {rows:number} 行中，有 {missing:number} 行的编号为空。这些行都会保留；如果以后的文件再次包含它们并带有编号，就会重复计算。请用完整的导出文件替换整张表",
  conversion_rows:
    "数据表“{table}”现有 {before:number} 行有效数据，转换后为 {after:number} 行{kind:omit}",
};
