// A self-contained editor of conditions on people.
import { ConditionScope } from "./ConditionScope";
import { Cards } from "./cards/Cards";
import type { Edit } from "./context";
import type { Group } from "./model/types";

interface Props {
  value: Group;
  onChange: Edit<Group>;
  /** False: top and sample cards are not offered. */
  ranking?: boolean;
  /** Leaves less space around the cards. */
  compact?: boolean;
}

export function ConditionEditor({ compact, ...scope }: Props) {
  return (
    <ConditionScope {...scope}>
      <Cards group={scope.value} compact={compact} />
    </ConditionScope>
  );
}
