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
  /** What `count` counts. A figure made from rows does not know the number of its people. */
  unit?: "people" | "rows";
  children?: ReactNode;
}

export function PeopleCount({ count, people, title, unit = "people", children }: Props) {
  const [t, f] = [useT(), useFormat()];
  const content = children ?? f.number(count);
  const marker = { [unit === "rows" ? "data-rows" : "data-count"]: count?.toString() };
  if (!count || !people) return <span {...marker}>{content}</span>;
  return (
    <button
      type="button"
      className={classes.count}
      {...marker}
      title={t("openPeople", { title })}
      onClick={() => openPeople(people, title)}
    >
      {content}
    </button>
  );
}
