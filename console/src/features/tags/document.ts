// A tag's definition as a JSON document, with the keys of docs/reference/tags.md.
import { useRpc } from "@/api";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import type { LookalikeKeys } from "../lookalike/model";
import type { ModelKeys } from "../predictions/keys";
import type { RecommendKeys } from "../recommend-tag/keys";

export interface RowKeys {
  table: string;
  event?: string[];
  where?: string;
  days?: number;
}

export const AGGREGATE_FUNCTIONS = [
  "count",
  "count_days",
  "count_distinct",
  "sum",
  "avg",
  "min",
  "max",
] as const;
export type AggregateFunction = (typeof AGGREGATE_FUNCTIONS)[number];

export interface OrderLineKeys {
  order?: string;
  refunds?: string;
}

export const DIALECTS = ["spark", "mysql"] as const;
export type Dialect = (typeof DIALECTS)[number];

export interface AggregateKeys extends RowKeys, OrderLineKeys {
  function: AggregateFunction;
  column?: string;
  include_zero?: boolean;
  bins?: { below?: string; value: string }[];
}

export interface FirstLastKeys extends RowKeys {
  value?: "time" | "date" | "days_since";
  column?: string;
  skip_blanks?: boolean;
}

export interface PreferenceKeys extends RowKeys {
  column: string;
  top?: number;
  amount?: string;
}

export const RFM_MEASURES = ["recency", "frequency", "monetary"] as const;
export type RfmMeasureName = (typeof RFM_MEASURES)[number];

export interface RfmKeys extends RowKeys, OrderLineKeys, Partial<Record<RfmMeasureName, string>> {
  /** Absent: the net amount of a business event. */
  amount?: string;
  count?: "rows" | "days";
  classes?: string[];
  non_buyers?: string;
}

/** The class names of an RFM tag without `classes`. They are values, so they are not translated. */
export const DEFAULT_RFM_CLASSES = [
  "重要价值客户",
  "重要发展客户",
  "重要保持客户",
  "重要挽留客户",
  "一般价值客户",
  "一般发展客户",
  "一般保持客户",
  "一般挽留客户",
];

type Scalar = string | number | boolean;
/** A list for a tag of kind `set`. */
export type RuleValue = Scalar | string[];
type Bounds = { min?: Scalar; max?: Scalar };

export type TestKeys =
  | { range: Bounds }
  | { coverage: Bounds }
  | { rows: Bounds }
  | { drift: { psi_max: Scalar } }
  | { accepted: Scalar[] };

/** The keys that say how the values are computed. A document has exactly one. */
export interface MethodKeys extends ModelKeys {
  sql?: string;
  dialect?: Dialect;
  source?: string;
  rules?: { when: string; value: RuleValue }[];
  aggregate?: AggregateKeys;
  first?: FirstLastKeys;
  last?: FirstLastKeys;
  preference?: PreferenceKeys;
  rfm?: RfmKeys;
  lookalike?: LookalikeKeys;
  manual?: true | { values?: string[]; days?: number };
  recommend?: RowKeys & RecommendKeys;
}

export interface ValueKeys {
  value: string;
  display?: Record<string, string>;
}

export interface TagDocument extends MethodKeys {
  tag?: string;
  kind?: string;
  display?: Record<string, string>;
  category?: string;
  owner?: string;
  description?: string;
  level?: string;
  sensitivity?: string;
  status?: string;
  replaced_by?: string;
  timezone?: string;
  schedule?: string;
  history?: number;
  on_missing?: "empty" | "keep_last";
  live?: boolean;
  refresh?: "on_load" | "manual";
  text?: "name" | "code";
  values?: string[] | ValueKeys[];
  tests?: TestKeys[];
}

export const TEMPLATES = [
  "rfm",
  "favourites",
  "recency",
  "spend",
  "frequency",
  "lifecycle",
] as const;
export const LEVELS = ["base", "derived", "business"] as const;
export const SENSITIVITIES = ["public", "internal", "sensitive", "restricted"] as const;

export const parseDocument = (json: string): TagDocument => JSON.parse(json);

export function useTagDocument(name: string | undefined) {
  const request = name ? { kind: "tag", names: [name] } : undefined;
  return useRpc(DocumentService.method.getDocuments, request);
}

/** Whether R, F and M are high, for each class in order. */
export const RFM_CLASS_SCORES = DEFAULT_RFM_CLASSES.map((_, index) => [
  index % 4 < 2,
  index % 2 === 0,
  index < 4,
]);
