// Labelled numbers of people, each of which opens those people.
import type { PeopleNumber } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { LedgerCount } from "@/features/deliveries/Outcomes";
import classes from "./Slots.module.css";

interface Props {
  /** What the numbers are about. */
  title: string;
  numbers: [label: string, people: PeopleNumber | undefined][];
}

export function Numbers({ title, numbers }: Props) {
  return (
    <dl className={classes.numbers}>
      {numbers.map(([label, people]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>
            <LedgerCount {...people} title={`${title} · ${label}`} />
          </dd>
        </div>
      ))}
    </dl>
  );
}
