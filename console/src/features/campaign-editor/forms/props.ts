// What the forms of the steps have in common.
import type { Journey } from "@/features/campaigns/graph";

export interface FormProps<V> {
  value: V;
  onChange(value: V): void;
  journey: Journey;
  /** The user has tried to save, so what is missing is marked. */
  checked: boolean;
}
