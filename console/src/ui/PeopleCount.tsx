// A number of people that opens those people.
import type { ReactNode } from "react";
import type { People } from "@/api/people";
import { openPeople } from "@/app/navigation";
import { useFormat } from "@/i18n/format";
import { useT } from "./texts";
import classes from "./ui.module.css";

interface Props {
  count: bigint | number | undefined;
  /** Without it, the number is plain text. */
  people: People | undefined;
  /** Says who these people are. */
  title: string;
  children?: ReactNode;
}

export function PeopleCount({ count, people, title, children }: Props) {
  const [t, f] = [useT(), useFormat()];
  const content = children ?? f.number(count);
  if (!count || !people) return <span data-count={count?.toString()}>{content}</span>;
  return (
    <button
      type="button"
      className={classes.count}
      data-count={count.toString()}
      title={t("openPeople", { title })}
      onClick={() => openPeople(people, title)}
    >
      {content}
    </button>
  );
}
