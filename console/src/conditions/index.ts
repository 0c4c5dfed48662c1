// Conditions on people and on rows: the editor, its inputs, and conversion to and from trees.
export { ConditionEditor } from "./ConditionEditor";
export { ColumnSelect } from "./inputs/ColumnSelect";
export { EventPicker } from "./inputs/EventPicker";
export { RowFilters } from "./inputs/RowFilters";
export { TimeWindowInput } from "./inputs/TimeWindowInput";
export { emptyGroup, fromExpression } from "./model/fromTree";
export { hasConditions, isComplete } from "./model/gaps";
export { readGroup, readRows, readWindow } from "./model/read";
export { emptyRows, rowsComplete, rowsFromScalar, rowsToScalar } from "./model/rows";
export { windowFor } from "./model/source";
export { toExpression } from "./model/toTree";
export type { Group, RowFilter, RowSelection, TimeWindow } from "./model/types";
export { lastDays, windowComplete, windowToScalar } from "./model/window";
export { ExpressionWords } from "./Words";
