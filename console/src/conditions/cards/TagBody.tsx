// A condition on a tag.
import { Checkbox } from "@mantine/core";
import type { Edit } from "../context";
import { useCounts } from "../counts";
import { reveal } from "../focus";
import { TagSelect } from "../inputs/TagSelect";
import { TestInput } from "../inputs/TestInput";
import { Sentence, TokenMenu } from "../inputs/Token";
import { type FieldKind, isTime, MENUS, POSITIVE, valueType } from "../model/operators";
import { tagSubject } from "../model/toTree";
import { leaf } from "../model/tree";
import type { TagCard } from "../model/types";
import { defaultTest, testToScalar, withOperator } from "../model/valueTest";
import { versionWords } from "../sentences";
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
      version: undefined,
      test: keep ? withOperator(test, test.op, type) : defaultTest(kind),
    });
    reveal(card.id, "input");
  }
  return (
    <>
      <Sentence>
        <TagSelect value={tag} onChange={changeTag} />
        <VersionMenu card={card} onChange={onChange} />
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

const VERSIONS_BACK = [1, 2, 7, 14, 28];

/** Offered once the tag has an earlier version. */
function VersionMenu({ card, onChange }: BodyProps<TagCard>) {
  const v = useVocabulary();
  const tag = v.tags.get(card.tag);
  const retained = Math.min(Number(tag?.newest?.version ?? 0), tag?.history ?? 0);
  const earlier = VERSIONS_BACK.filter((value) => value < retained).map(
    (value) => ({ case: "back", value }) as const,
  );
  if (!card.version && earlier.length === 0) return null;
  const text = versionWords(v, card.version);
  return (
    <TokenMenu<TagCard["version"]>
      label={v.t("version.label")}
      text={text}
      choices={() =>
        [undefined, ...earlier].map((value) => ({ value, text: versionWords(v, value) }))
      }
      isChosen={(version) => versionWords(v, version) === text}
      onChange={(version) => onChange({ ...card, version })}
    />
  );
}

/** "Is not" skips people without a value, which users rarely expect. */
function MissingValues({ card, onChange }: BodyProps<TagCard>) {
  const t = useT();
  const people = { tree: leaf(testToScalar(tagSubject(card), { ...card.test, op: "isNotSet" })) };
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
