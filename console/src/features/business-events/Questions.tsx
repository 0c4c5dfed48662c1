// The decisions of a proposal that have alternatives. Those that are open come first.
import { Radio, Select, Stack } from "@mantine/core";
import { useState } from "react";
import type { ProposalQuestion } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { useMessageText } from "@/i18n/errors";
import { Warnings } from "@/ui/Warnings";
import classes from "./Events.module.css";
import { useT } from "./texts";

interface QuestionProps {
  questions: ProposalQuestion[];
  answers: Record<string, string>;
  /** Opens the questions that the server has answered. */
  othersLabel?: string;
  onAnswer(key: string, value: string): void;
}

/** Whether sales depend on a question whose answer must not be assumed. */
export const needsAnswer = (questions: ProposalQuestion[]) => questions.some((one) => one.required);

export function Questions({ questions, answers, othersLabel, onAnswer }: QuestionProps) {
  const t = useT();
  const text = useMessageText();
  // An answered question is no longer open, but must not move away under the pointer.
  const [answered, setAnswered] = useState<string[]>([]);
  const asked = questions.filter(({ key, open }) => open || answered.includes(key));
  const others = questions.filter((question) => !asked.includes(question));
  const field = (question: ProposalQuestion) => ({
    label: text(question.text, question.textDetail),
    value: answers[question.key] ?? (question.required ? null : question.answer),
  });
  const optionsOf = ({ options }: ProposalQuestion) =>
    options.map((one) => ({ value: one.value, label: text(one.text, one.textDetail) }));
  return (
    <>
      {needsAnswer(questions) && <Warnings of={{ warnings: [t("propose.answer")] }} />}
      {asked.map((question) => (
        <Radio.Group
          key={question.key}
          {...field(question)}
          onChange={(value) => {
            setAnswered([...answered, question.key]);
            onAnswer(question.key, value);
          }}
        >
          <Stack gap={6} mt={4}>
            {optionsOf(question).map((option) => (
              <Radio key={option.value} {...option} />
            ))}
          </Stack>
        </Radio.Group>
      ))}
      {others.length > 0 && (
        <details className={classes.more}>
          <summary>{othersLabel ?? t("propose.adjust")}</summary>
          <Stack gap="xs">
            {others.map((question) => (
              <Select
                key={question.key}
                {...field(question)}
                allowDeselect={false}
                data={optionsOf(question)}
                onChange={(value) => onAnswer(question.key, value ?? "")}
              />
            ))}
          </Stack>
        </details>
      )}
    </>
  );
}
