// A tag's score, its near-duplicates, and the words for its findings.
import { Badge } from "@mantine/core";
import { useTags } from "@/api/catalog";
import type { HealthFinding, TagHealth } from "@/api/gen/tagma/tag/v1/tag_health_service_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { en } from "./en";
import { useT } from "./texts";

const COLORS: Record<string, string> = { healthy: "green", warning: "yellow", critical: "red" };

const isKey = (key: string): key is keyof typeof en => key in en;

export function useHealthWords() {
  const [t, f, tags] = [useT(), useFormat(), useTags().data?.tags];
  const word = (group: string, code: string, fallback = code, values = {}) => {
    const key = `${group}.${code}`;
    return isKey(key) ? t(key, values) : fallback;
  };
  const tag = (name: string) => f.name(tags?.find((each) => each.name === name) ?? { name });
  const detail = ({ reason, message, advice, arguments: given }: HealthFinding) =>
    word("detail", reason, `${message}: ${advice}`, {
      ...given,
      tag: given.tag && tag(given.tag),
      due: f.value("timestamp", given.due),
      fields: f.list(given.fields?.split(", ").map((field) => word("field", field)) ?? []),
    });
  return { word, tag, detail };
}

export function Score({ health, compact }: { health: TagHealth; compact?: boolean }) {
  const grade = useHealthWords().word("grade", health.grade);
  return (
    <Badge color={COLORS[health.grade]} title={grade}>
      {compact ? health.score : `${health.score} ${grade}`}
    </Badge>
  );
}

export function Duplicates({ health }: { health: TagHealth }) {
  const [f, words] = [useFormat(), useHealthWords()];
  return health.duplicates.map(({ name, overlap }, index) => (
    <span key={name}>
      {index > 0 && " · "}
      <Link to={paths.tag(name)} style={{ textDecoration: "underline" }}>
        {words.tag(name)}
      </Link>{" "}
      {f.percent(overlap)}
    </span>
  ));
}
