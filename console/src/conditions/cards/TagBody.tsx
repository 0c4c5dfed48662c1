// A condition on a tag.
import { Checkbox } from "@mantine/core";
import type { Edit } from "../context";
import { useCounts } from "../counts";
import { reveal } from "../focus";
import { TagSelect } from "../inputs/TagSelect";
import { TestInput } from "../inputs/TestInput";
import { Sentence } from "../inputs/Token";
import { type FieldKind, isTime, MENUS, POSITIVE, valueType } from "../model/operators";
import { leaf, tagRef } from "../model/tree";
import type { TagCard } from "../model/types";
import { defaultTest, testToScalar, withOperator } from "../model/valueTest";
import { useT } from "../texts";
import { tagKind, useVocabulary } from "../vocabulary";
import { Note } from "./CardStatus";

export interface BodyProps<C> {
  card: C;
  onChange: Edit<C>;
}

export function TagBody({ card, onChange }: BodyProps<TagCard>) {
  const v = useVocabulary();
  const { tag, test } = card;

  function changeTag(next: string, kind: FieldKind) {
    const type = valueType(kind);
    const applies = Object.values(MENUS[kind]).flat().includes(test.op);
    // A threshold or period can suit another tag, but the values of a category cannot.
    const keep =
      applies && type !== "text" && (type === test.type || (isTime(type) && isTime(test.type)));
    onChange({
      ...card,
      tag: next,
      test: keep ? withOperator(test, test.op, type) : defaultTest(kind),
    });
    reveal(card.id, "input");
  }
  return (
    <>
      <Sentence>
        <TagSelect value={tag} onChange={changeTag} />
        <TestInput
          test={test}
          kind={tagKind(v, tag)}
          source={v.tags.has(tag) ? { tag } : undefined}
          onChange={(next, change) => onChange({ ...card, test: next }, change)}
        />
      </Sentence>
      {POSITIVE[test.op] && v.tags.has(tag) && <MissingValues card={card} onChange={onChange} />}
    </>
  );
}

/** "Is not" skips people without a value, which users rarely expect. */
function MissingValues({ card, onChange }: BodyProps<TagCard>) {
  const t = useT();
  const people = { tree: leaf(testToScalar(tagRef(card.tag), { ...card.test, op: "isNotSet" })) };
  const count = useCounts([people]).data?.of(people)?.count;
  if (!count && !card.includeMissing) return null;
  return (
    <Note>
      {count !== undefined && t("missing.some", { count })}
      <Checkbox
        size="xs"
        label={t("missing.include")}
        checked={card.includeMissing ?? false}
        onChange={(event) => onChange({ ...card, includeMissing: event.currentTarget.checked })}
      />
    </Note>
  );
}
