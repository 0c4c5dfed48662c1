// A condition as text, for whatever fits no other card.
import { Textarea } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { Sigma } from "lucide-react";
import { useEffect } from "react";
import { useErrorText } from "@/i18n/errors";
import { TYPING_PAUSE_MS } from "../context";
import { useCounts } from "../counts";
import { useParsed, usePrinted } from "../language";
import { packTree } from "../model/tree";
import type { FormulaCard } from "../model/types";
import { useT } from "../texts";
import { Note } from "./CardStatus";
import type { BodyProps } from "./TagBody";

export function FormulaBody({ card, onChange }: BodyProps<FormulaCard>) {
  const [t, errorText] = [useT(), useErrorText()];
  const printed = usePrinted(card)?.get(card.tree ?? "");
  const [settled] = useDebouncedValue(card.text ?? "", TYPING_PAUSE_MS);
  const parsed = useParsed(settled);
  const outcome = parsed.data?.text === card.text ? parsed.data?.outcome : undefined;

  useEffect(() => {
    if (outcome?.case === "tree" && card.tree === undefined)
      onChange({ ...card, tree: packTree(outcome.value) }, { amend: true });
  }, [outcome, card, onChange]);

  // `Parse` explains an error only in English. Counting the text gives its message ID too.
  const syntaxError = outcome?.case === "error" ? outcome.value : undefined;
  const typed = { expr: settled };
  const detail = useCounts([typed], { enabled: !!syntaxError }).data?.of(typed)?.problemDetail;
  const problem = syntaxError
    ? errorText(syntaxError.message, detail)
    : parsed.error && errorText(parsed.error);
  return (
    <>
      <Textarea
        aria-label={t("field.formula")}
        leftSection={<Sigma size={14} />}
        autosize
        maxRows={12}
        spellCheck={false}
        styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)", fontSize: 13 } }}
        placeholder="spend / orders > 500"
        data-unfilled={card.tree === undefined || undefined}
        error={!!problem}
        readOnly={card.text === undefined && printed === undefined}
        value={card.text ?? printed ?? ""}
        onChange={(event) =>
          onChange(
            { ...card, text: event.currentTarget.value, tree: undefined },
            { typing: card.id },
          )
        }
      />
      {problem && <Note tone="error">{problem}</Note>}
    </>
  );
}
