// Chinese texts for the message IDs of checks.
export default {
  test_out_of_range:
    "{rows:number} 个取值中有 {people:number} 个超出范围：最小值为 {min}，最大值为 {max}",
  test_not_accepted: "{rows:number} 人中有 {people:number} 人的取值不在允许范围内[，如 {examples}]",
  test_coverage: "{people:number} 人中有 {rows:number} 人有值，覆盖率为 {share}",
  test_rows: "{rows:number} 人有值",
  test_drift: "群体稳定性指标（PSI）为 {psi}",
};
