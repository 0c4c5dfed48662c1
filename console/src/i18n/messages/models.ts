// Chinese texts for the definitions, runs and reports of predicted tags.
export default {
  model_filter_reads_clock: "筛选条件不能使用当前时间，因为模型还要从更早的日期学习",
  model_amount_unused: "只有预测消费金额时才需要金额字段",
  model_experiment_keys: "请选择一个营销活动，或同时填写实验组、对照组和开始日期",
  model_group_not_fixed:
    "实验组和对照组不能使用 top()、sample() 或本标签自身的值，请改用记录了分组的标签或名单",
  model_has_no_preview: "预测标签无法预览，请保存后运行以训练模型",
  model_unusable_column:
    "表“{table}”的字段“{column}”不能作为特征：维表的字段和行为表的日期字段都不能加入",
  model_not_an_amount: "表“{table}”的字段“{column}”必须是数值",
  model_undated_table: "表“{table}”没有记录行为发生的时间，请选择带时间字段的行为表或主键表",
  model_no_event_column: "表“{table}”没有事件字段，请改用筛选条件",
  predictions_worse_than_test:
    "已发布的预测明显不如测试时准确（AUC 为 {actual}，测试时为 {tested}）。客户或数据可能已经变化，请先在小范围人群中试用",
  model_not_published: "未发布模型：{reason}",
  model_short_history:
    "预测未来 {horizon} 天需要 {needed} 天的历史数据，但该行为只有 {found} 天。请缩短预测期或导入更早的数据",
  model_stale_history: "该行为最近一次发生在 {days} 天前，预测结果会过时。请导入更新的数据",
  model_few_training_examples:
    "训练至少需要正、负样本各 {minimum} 个，目前分别为 {positive:number} 个和 {negative:number} 个。请调整预测期或扩大预测人群",
  model_few_validation_examples:
    "验证至少需要最近一期的正、负样本各 {minimum} 人，目前分别为 {positive:number} 人和 {negative:number} 人。请调整预测期或扩大预测人群",
  model_not_above_chance:
    "模型在最近一期的 AUC 为 {auc}（99% 置信区间 {low} 至 {high}），未显著高于随机猜测的 0.5。请补充与该行为有关的数据",
  model_implausible:
    "模型的 AUC 为 {auc}，高得不可信；去掉可能在事后更新的字段（主要是“{column}”）后只有 {without}。请将该字段加入 exclude；如果它的值从不更新，则加入 include",
  model_churn_of_visitors:
    "从未发生过该行为的人也在预测对象中，会抬高比例和 AUC。如需预测流失，请将预测对象限定为发生过该行为的客户",
  model_ignores_recent_rows:
    "最近 {days} 天没有记录被算作购买，预测值因此未包含近期的购买。请把已付款的订单也算作购买，而不只是已完成的",
  model_total_is_off:
    "回测中，预测总量是实际总量的 {percent}%。预测值可用于给客户排序，不宜用于编制预算",
  model_counts_all_rows:
    "数据表“{table}”的每条记录都算作购买。如果其中有退款或已取消的订单，请用筛选条件排除",
  model_reads_current_rows:
    "数据表“{table}”的筛选条件按记录的当前值判断。如果条件涉及状态等会变化的字段，报告的 AUC 可能偏高",
  model_reads_current_people:
    "数据表“{table}”的记录可能合并客户，而训练使用当前的合并结果。如果该行为经常引起合并，报告的 AUC 可能偏高",
  model_visitor_window:
    "匿名访客会过期，因此模型只学习了数据表“{table}”中 {days} 天内的访客，更早访客的预测值仅供参考",
  model_lacks_expired_people:
    "训练数据不含已过期的匿名访客。如果他们在数据表“{table}”中有符合条件的记录，模型会高估回访的比例",
  model_few_repeat_buyers:
    "预测生命周期价值至少需要 {minimum} 位复购客户，目前只有 {found} 位。请导入更多历史数据",
  model_few_repeat_amounts:
    "预测消费金额至少需要 {minimum} 位复购金额为正的客户，目前只有 {found} 位。请检查金额字段",
  model_no_convergence: "模型在这些购买记录上无法收敛，请导入更多历史数据",
  model_small_experiment:
    "实验规模太小：每组至少需要转化和未转化各 {minimum} 人，目前最少的一类只有 {found} 人。请扩大人群或对照组",
  model_experiment_running: "实验的观察期尚未结束，请在 {day} 或之后运行",
  model_experiment_expired:
    "实验的转化记录已超过表“{table}”的保留期限。请改用更近的实验，或延长保留期限后重新导入",
  model_no_entries: "还没有人进入营销活动“{campaign}”，请先设置对照组并启动该活动",
  model_no_uplift:
    "{people:number} 人的实验规模太小，无法区分人与人之间的差异，也可能是消息对所有人的效果相同。消息平均使转化率变化 {effect} 个百分点（99% 置信区间 {low} 至 {high}）",
  model_cost_or_margin: "成本不能为负数，利润必须大于 0",
  model_needs_all_people: "模型报告涉及全部客户，数据范围受限的账号无法查看",
  no_model: "标签“{tag}”还没有已发布的模型。如果它是预测标签，请先运行",
  no_such_version: "标签“{tag}”没有保留版本 {version}",
  not_a_predict_tag: "只有行为预测标签可以回顾实际效果，“{tag}”不是此类标签",
};
