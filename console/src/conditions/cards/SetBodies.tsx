// Cards that are sets of people: a saved audience or list, the top N, and a sample.
import { ActionIcon, Anchor } from "@mantine/core";
import { ExternalLink } from "lucide-react";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useActions, useResults } from "../context";
import { SearchableList } from "../inputs/SearchableList";
import { TagSelect } from "../inputs/TagSelect";
import { Phrase, Sentence, TokenInput, TokenPanel, TokenSelect } from "../inputs/Token";
import { absorbPreceding } from "../model/edit";
import { portionGap, SEED_MAX } from "../model/gaps";
import type { ReferenceCard, SampleCard, TopCard } from "../model/types";
import { readWhole } from "../model/values";
import { findPlace } from "../model/walk";
import { referenceEntries } from "../picker/entries";
import { useT } from "../texts";
import { segmentName, useVocabulary } from "../vocabulary";
import { Note } from "./CardStatus";
import type { BodyProps } from "./TagBody";

export function ReferenceBody({ card, onChange }: BodyProps<ReferenceCard>) {
  const v = useVocabulary();
  const { t } = v;
  const isList = card.kind === "list";
  const label = t(isList ? "field.list" : "field.audience");
  const name = (
    <TokenPanel
      label={label}
      tone="subject"
      text={(isList ? card.name : segmentName(v, card.name)) || t("choose.name")}
      unfilled={!card.name}
    >
      {(close) => (
        <SearchableList
          label={label}
          options={referenceEntries(v)}
          onPick={(entry) => {
            close();
            onChange({ ...card, kind: entry.kind, name: entry.name });
          }}
        />
      )}
    </TokenPanel>
  );
  return (
    <Sentence>
      {t.rich(`card.${card.kind}`, { name })}
      <ActionIcon
        component={Link}
        to={isList ? paths.list(card.name) : paths.audience(card.name)}
        target="_blank"
        variant="subtle"
        color="gray"
        size={24}
        aria-label={t("reference.open")}
      >
        <ExternalLink size={14} />
      </ActionIcon>
    </Sentence>
  );
}

export function RankingBody({ card, onChange }: BodyProps<TopCard | SampleCard>) {
  const [t, actions] = [useT(), useActions()];
  const follows = (findPlace(useResults().counted, card.id)?.index ?? 0) > 0;
  const restricted = card.within.items.length > 0;
  const portion = (
    <Phrase>
      <TokenInput
        label={t("field.size")}
        type="number"
        value={card.portion.amount}
        invalid={!!portionGap(card.portion)}
        onChange={(amount, change) =>
          onChange({ ...card, portion: { ...card.portion, amount } }, change)
        }
      />
      <TokenSelect
        label={t("field.unit")}
        value={card.portion.unit}
        values={["people", "percent"]}
        words={(unit) => t(`unit.${unit}`)}
        onChange={(unit) => onChange({ ...card, portion: { ...card.portion, unit } })}
      />
    </Phrase>
  );
  const detail =
    card.kind === "top" ? (
      <TagSelect
        value={card.tag}
        kinds={["number", "date", "timestamp"]}
        onChange={(tag) => onChange({ ...card, tag })}
      />
    ) : (
      <TokenInput
        label={t("field.seed")}
        type="number"
        value={card.seed}
        invalid={readWhole(card.seed, 0, SEED_MAX) === undefined}
        onChange={(seed, change) => onChange({ ...card, seed }, change)}
      />
    );
  return (
    <>
      <Sentence>{t.rich(`card.${card.kind}`, { portion, tag: detail, seed: detail })}</Sentence>
      <Note>
        {card.kind === "sample" && <span>{t("sample.hint")}</span>}
        <span>{t(restricted ? "within.some" : "within.all")}</span>
        {follows && !restricted && (
          <Anchor
            component="button"
            type="button"
            size="xs"
            mih={24}
            onClick={() => actions.apply((root) => absorbPreceding(root, card.id))}
          >
            {t("within.absorb")}
          </Anchor>
        )}
      </Note>
    </>
  );
}
