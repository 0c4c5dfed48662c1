// Chinese texts for the message IDs of files.
export default {
  read_json_array: "已将“{key}”中的元素作为数据行，忽略了其他键",
  kept_json_object: "对象“{path}”以 JSON 文本保存在一列中",
  read_int96: "INT96 时间按 UTC 读取",
  skipped_footer: "已跳过表尾的“{start}”[，共 {rows} 行]",
  full_sheet: "文件行数恰好等于工作表的上限，可能已被表格软件截断，请与数据源核对行数",
  skipped_descriptions: "已跳过表头下方的说明行“{labels}”",
  skipped_units: "已跳过表头下方的单位行“{units}”",
  removed_padding: "已去除取值两侧的空白和导出标记",
  skipped_title: "已跳过表头前的 {rows} 行",
  joined_header: "已将两行表头合并{first:omit}{last:omit}",
  read_as_encoding: "按 {name} 编码读取",
  skipped_to_header: "表头在第 {row} 行，已跳过其上的内容",
  unknown_sheet: "文件中没有工作表“{sheet}”{known:omit}",
  corrupt_workbook: "工作簿已损坏，请用表格软件重新保存后再上传{error:omit}",
  cell_beyond_limit: "单元格 {cell} 超出了每个工作表 {limit:number} 列的上限",
  uncomputed_formula: "单元格 {cell} 的公式还没有计算结果，请用表格软件打开并保存一次",
  merged_amounts: "“{column}”的合并单元格只在首行计入一次",
  merged_codes: "“{column}”的合并单元格按编号或属性填充到每一行，请勿对其求和",
  other_notation:
    "此文件的{key:key}是“{file:notation}”，而数据表此前是“{table:notation}”，已按文件读取。请确认数据源是否改变了格式",
  maybe_lost_digits:
    "“{column}”中的“{value}”（第 {row} 行）可能已丢失位数；如果是编号，请将该列设为文本后重新导出",
  ambiguous_point:
    "无法判断“{column}”中“{value}”（第 {row} 行）的点是小数点还是千位分隔符；如果是千位分隔符，请选择以逗号作小数点",
  undecodable_rows: "有 {count:number} 行的文字无法识别（从第 {row} 行起），将记为异常数据",
  last_row_cut: "最后一行（第 {row} 行）不完整，文件可能被截断：{reason}{file:omit}",
  too_many_identifiers: "文件中的客户标识过多，请拆分后再上传{file:omit}",
  too_long_numbers: "含有“{value}”（第 {row} 行）这样超过 {digits} 位的数字，已识别为文本",
  inferred_as_text:
    "含有“{value}”（第 {row} 行）这样的值，已识别为文本；改选类型后，这类行将记为异常数据",
  numeric_times: "中的数字已按日期时间读取{notation:omit}",
  date_order: "的日期按 {order:notation} 读取",
  short_years: "的年份只有两位，已按 {years} 年读取，例如“{value}”为 {date}",
  formatted_numbers: "是带格式的数字，已按数值读取{currency:omit}{mark:omit}",
  stray_values:
    "已识别为{inferred:type}，含有“{value}”（第 {row} 行）这类值的行将记为异常数据{more:omit}",
  numbers_as_text: "是以文本保存的数字，已识别为{inferred:type}",
  needs_read_option:
    "中“{value}”（第 {row} 行）的写法无法确定，已识别为文本；可在读取设置中指定日期顺序、小数点或空值{advice:omit}",
  swapped_header:
    "“{header}”列会被导入字段“{name}”，但它原本对应字段“{other}”，请检查列的对应关系{file:omit}",
  identifier_as_key: "“{column}”是客户标识列，不会保存在表中，不能用作主键或版本列",
  clears_need_attributes: "只有客户属性表可以用空值清空字段{kind:omit}{column:omit}{name:omit}",
  key_not_applicable: "这种数据表不能设置主键或版本列{kind:omit}",
  identifier_not_applicable: "维表的数据不属于客户，不能设置客户标识{kind:omit}",
  table_differs:
    "数据表“{name}”已存在，且设置与本次不同。请换一个表名，或选择追加到该表{difference:omit}",
  table_adds_no_columns: "数据表“{name}”不会自动添加字段，请去掉多出的列",
  normalization_differs:
    "客户标识“{name}”已存在，且使用另一种格式（{normalizer}），请沿用它，或换一个名称",
  too_many_columns: "文件超过 {limit:number} 列，请检查分隔符是否正确",
  column_count_differs: "指定了 {named} 个列名，但表头有 {found} 列",
  unreadable_column: "无法读取“{column}”列，请去掉该列后重试（{problem}）",
  column_note: "“{column}”列{note}",
  upload_incomplete: "文件还没有上传完（{received:number} / {size:number} 字节），请重新上传",
  upload_busy: "该文件正在导入，请等待完成，或先取消",
  earlier_load_incomplete:
    "这个文件此前按其他设置导入过且没有完成，请先在导入记录中撤销导入 {number}",
  nothing_to_replace: "数据源没有数据，因此没有替换数据表“{table}”",
  value_range: "{min} – {max}",
  about_count: "约 {count:number}",
};
