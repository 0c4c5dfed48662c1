// Links to the definitions that read a tag, or that it reads.
import { useRpc } from "@/api";
import type { DocumentRef } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { ProfileService } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { Link } from "@/app/navigation";
import { definitionPath } from "@/app/paths";
import {
  metricName,
  segmentName,
  tableName,
  tagName,
  useVocabulary,
} from "@/conditions/vocabulary";
import classes from "./Detail.module.css";
import { useT } from "./texts";

const KINDS = [
  "tag",
  "segment",
  "template",
  "table",
  "list",
  "view",
  "business_event",
  "metric",
] as const;
const NAMES = {
  tag: tagName,
  segment: segmentName,
  table: tableName,
  business_event: tableName,
  metric: metricName,
  template: undefined,
  list: undefined,
  view: undefined,
};

export function References({ references }: { references: DocumentRef[] }) {
  const [t, v] = [useT(), useVocabulary()];
  const templates = useRpc(ProfileService.method.listTemplates, {}).data?.templates;
  return (
    <ul className={classes.lines}>
      {references.map(({ kind, name }) => {
        const known = KINDS.find((each) => each === kind);
        const template = kind === "template" && templates?.find((each) => each.name === name);
        const label = (known && NAMES[known]?.(v, name)) ?? v.f.name(template || { name });
        const path = definitionPath(kind, name);
        return (
          <li key={`${kind} ${name}`}>
            {path ? <Link to={path}>{label}</Link> : <span>{label}</span>}
            <span className={classes.note}>{known ? t(`ref.${known}`) : kind}</span>
          </li>
        );
      })}
    </ul>
  );
}
