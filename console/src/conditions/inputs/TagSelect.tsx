// Chooses a tag.
import { inOneLanguage } from "@/i18n/title";
import type { FieldKind } from "../model/operators";
import { tagEntries } from "../picker/entries";
import { tagName, useVocabulary } from "../vocabulary";
import { SearchableList } from "./SearchableList";
import { TokenPanel } from "./Token";

interface Props {
  value: string;
  onChange(tag: string, kind: FieldKind): void;
  /** Default: all kinds. */
  kinds?: readonly FieldKind[];
}

export function TagSelect(props: Props) {
  const v = useVocabulary();
  const { value } = props;
  return (
    <TokenPanel
      label={v.t("field.tag")}
      tone="subject"
      text={tagName(v, value) || v.t("choose.tag")}
      title={inOneLanguage(v.tags.get(value)?.description) || undefined}
      unfilled={!value}
    >
      {(close) => <TagList {...props} onDone={close} />}
    </TokenPanel>
  );
}

function TagList({ value, onChange, kinds, onDone }: Props & { onDone(): void }) {
  const v = useVocabulary();
  return (
    <SearchableList
      label={v.t("field.tag")}
      options={tagEntries(v).filter(({ kind }) => kinds?.includes(kind) ?? true)}
      loading={v.loading}
      error={v.error}
      onPick={({ tag, kind }) => {
        onDone();
        if (tag !== value) onChange(tag, kind);
      }}
    />
  );
}
