// A bar that opens its people when it is clicked. It can be too small to be a button, so the same
// people must also be behind a `PeopleCount`, which serves the keyboard and screen readers.
import type { ComponentProps } from "react";
import type { People } from "@/api/people";
import { openPeople } from "@/app/navigation";

interface Props extends ComponentProps<"div"> {
  count: bigint | undefined;
  people: People;
  /** Says who these people are. */
  title: string;
}

export function PeopleMark({ count, people, title, style, ...rest }: Props) {
  return (
    <div
      {...rest}
      aria-hidden
      data-people={count?.toString()}
      style={{ ...style, cursor: count ? "pointer" : undefined }}
      onClick={() => count && openPeople(people, title)}
    />
  );
}
