// The events and tags that a proposal has beside the purchase. Each can be left out.
import { Checkbox, Stack, Text } from "@mantine/core";
import type { ReactNode } from "react";
import type { ConceptProposal } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { useTableName } from "@/features/sources/tableName";
import classes from "./Events.module.css";
import { en } from "./en";
import { useT } from "./texts";

type ConceptKey = Extract<keyof typeof en, `concept.${string}`>;
const isKnown = (key: string): key is ConceptKey => key in en;

/** Names a kind of event or the concept of a tag. */
export function useConceptName() {
  const t = useT();
  return (concept: string) => {
    const key = `concept.${concept}`;
    return isKnown(key) ? t(key) : concept;
  };
}

export const idOf = ({ concept, name }: ConceptProposal) => `${concept} ${name}`;

interface Props {
  concepts: ConceptProposal[];
  /** The IDs of those that the user has unticked. */
  omitted: string[];
  onOmit(omitted: string[]): void;
  /** Renders the definition of an event. */
  children(event: ConceptProposal): ReactNode;
}

export function Concepts({ concepts, omitted, onOmit, children }: Props) {
  const t = useT();
  const conceptName = useConceptName();
  const tableName = useTableName();
  function tick(one: ConceptProposal) {
    const checked = !omitted.includes(idOf(one));
    const others = omitted.filter((id) => id !== idOf(one));
    return { checked, onChange: () => onOmit(checked ? [...others, idOf(one)] : others) };
  }
  const tags = concepts.filter(({ preview }) => !preview);
  return (
    <>
      {concepts
        .filter(({ preview }) => preview)
        .map((event) => (
          <Stack key={idOf(event)} gap="xs" className={classes.part}>
            <Checkbox {...tick(event)} label={<b>{conceptName(event.concept)}</b>} />
            {tick(event).checked && children(event)}
          </Stack>
        ))}
      {tags.length > 0 && (
        <Stack gap="xs" className={classes.part}>
          <Text fw={600}>{t("propose.tags")}</Text>
          <div className={classes.fields} data-top>
            {tags.map((tag) => (
              <Checkbox
                key={idOf(tag)}
                {...tick(tag)}
                label={conceptName(tag.concept)}
                description={[...tag.tables.map(tableName), tag.column].join(" · ")}
              />
            ))}
          </div>
        </Stack>
      )}
    </>
  );
}
