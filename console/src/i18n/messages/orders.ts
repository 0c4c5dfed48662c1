// Chinese texts for the message IDs of orders, their lines and their refunds.
export default {
  event_amount_with_lines: "设置订单明细或订单总额后不能再设置 amount，请改用明细的金额",
  event_refund_rows_with_lines:
    "设置订单明细或订单总额后不能使用单独的退款行，请改选退款表，并在订单的筛选条件中排除这些行",
  event_lines_table: "“{table}”不是“{parent}”的子表，不能作为它的订单明细",
  event_order_key: "明细来自子表时，单据编号必须是“{table}”的主键",
  event_order_without_key: "设置订单明细或订单总额后，必须指定单据编号",
  event_yields_to:
    "无法以“{name}”为准：它必须是本事件的另一个来源，两者不能互相以对方为准，且单据编号的字段数要相同",
  event_lookup_through: "关联字段必须全部来自来源表，或全部来自同一张已关联的资料表",
  event_phrase_lines: "{rows}，明细来自“{table}”",
  event_phrase_total: "{rows}，订单总额取“{total}”",
  event_phrase_yields_to: "{rows}，“{other}”中也有的订单除外",
  event_waiting_lines:
    "“{source}”有 {rows:number} 行明细[（金额 {amount:number}）]还没有对应的订单，未计入“{event}”，请导入这些订单",
  event_refund_without_order:
    "“{source}”有 {rows:number} 行退款[（金额 {amount:number}）]找不到订单，仍已从“{event}”中扣除，请导入这些订单",
  event_repeated_refunds:
    "“{source}”有 {rows:number} 行退款[（金额 {amount:number}）]与另一行的订单和金额相同，都已从“{event}”中扣除。如果是重复上报，请在退款的筛选条件中排除",
  event_refund_of_uncounted_order:
    "“{source}”有 {rows:number} 行退款[（金额 {amount:number}）]的订单未计入，退款却已从“{event}”中扣除，请核对状态和退款后重新保存该事件",
  event_mixed_refund_signs:
    "“{source}”的退款有正有负，都已从“{event}”中扣除。请核对符号不同的 {rows:number} 行[（金额 {amount:number}）]是否为撤销退款",
  event_shared_orders:
    "有 {rows:number} 笔订单[（金额 {amount:number}）]同时出现在“{source}”和“{other}”中，被“{event}”重复计算，请指定以哪个来源为准",
  tests_line_amount:
    "“{event}”的一笔订单可能有多行明细，此条件只比较单行金额。如需比较整单，请改用 order_amount（整单金额）",
  sum_beside_event:
    "直接对“{table}”求和会包含已取消订单等“{event}”不计入的记录，如需排除，请改用“{event}”",
  tag_reads_outcome_orders: "标签的 SQL 不能把触达结果按订单汇总，请改用规则分层，或直接读取数据表",
  tag_zone_splits_orders:
    "“{event}”的条件与时区有关，单独设置了时区的标签可能漏算或重复计算订单。请去掉标签的时区、改用规则分层，或用带时区偏移的时间写这些条件",
  metric_phrase_new_buyers: "新客（首次发生在本周期内）的{value}",
  metric_phrase_returning_buyers: "老客（首次发生在本周期之前）的{value}",
  metric_sql_several_events: "指标“{metric}”涉及多个事件，不能在 SQL 中使用，请改用事件分析",
  metric_sql_per_person:
    "指标“{metric}”取决于每位客户的其他记录，不能在 SQL 中使用，请改用事件分析",
};
