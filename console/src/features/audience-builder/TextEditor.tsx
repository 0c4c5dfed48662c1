// The audience as text, with completion and underlined errors.
import { Stack, Text } from "@mantine/core";
import { useMemo } from "react";
import { useVocabulary } from "@/conditions/vocabulary";
import { useErrorText } from "@/i18n/errors";
import { CodeEditor, type EditorProblem, offsetOfByte } from "@/ui/CodeEditor";
import { Warnings } from "@/ui/Warnings";
import { type Draft, dormantNodes } from "./draft";
import { segmentLanguage } from "./editorLanguage";
import { useT } from "./texts";
import { rangeAt, rangeOfName } from "./tokens";
import { useTextCheck } from "./useTextCheck";

interface Props {
  draft: Draft;
  timezone?: string;
  onChange(text: string): void;
}

export default function TextEditor({ draft, timezone, onChange }: Props) {
  const [t, v, errorText] = [useT(), useVocabulary(), useErrorText()];
  const language = useMemo(() => segmentLanguage(v), [v]);
  const { text, result, syntaxError } = useTextCheck(draft.text ?? "", timezone);
  const dormant = dormantNodes(draft.cards).length;

  function findProblem(): EditorProblem | undefined {
    if (!result?.problem) return undefined;
    const offset = syntaxError?.offsetBytes ?? result.problemDetail?.diagnostic?.offsetBytes;
    const range =
      offset === undefined
        ? rangeOfName(text, result.problemDetail?.diagnostic?.arguments)
        : rangeAt(text, offsetOfByte(text, offset));
    return { ...range, message: errorText(result.problem, result.problemDetail) };
  }
  const problem = findProblem();

  return (
    <Stack gap="xs" mt="xs">
      <CodeEditor
        label={t("text.label")}
        placeholder={t("text.placeholder")}
        value={draft.text ?? ""}
        onChange={onChange}
        extensions={language}
        problems={problem && text === draft.text ? [problem] : []}
        minHeight={240}
        lineNumbers
      />
      {problem && (
        <Text role="alert" c="var(--danger)" style={{ overflowWrap: "anywhere" }}>
          {problem.message}
        </Text>
      )}
      {result && <Warnings of={result} />}
      <Text size="xs" c="dimmed">
        {t("text.help")}
      </Text>
      {dormant > 0 && (
        <Text size="xs" c="dimmed">
          {t("text.dormant", { count: dormant })}
        </Text>
      )}
    </Stack>
  );
}
