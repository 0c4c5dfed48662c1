// The server's proposal for the purchase, which the user corrects and confirms.
import { Button, Group, Radio, Select, Stack } from "@mantine/core";
import { CircleCheck } from "lucide-react";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { useRead, useWrite } from "@/api";
import { isDraftOf, useBusinessEvent } from "@/api/businessEvents";
import {
  BusinessEventService,
  type ProposalQuestion,
} from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { ChangeError } from "@/ui/ChangeError";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { PlanDialog } from "@/ui/PlanDialog";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { type StatusChoice, withChoice } from "./document";
import classes from "./Events.module.css";
import { Preview, Totals } from "./Preview";
import { useT } from "./texts";

interface QuestionProps {
  questions: ProposalQuestion[];
  answers: Record<string, string>;
  /** Opens the questions that the server has answered. */
  othersLabel?: string;
  onAnswer(key: string, value: string): void;
}

export function Questions({ questions, answers, othersLabel, onAnswer }: QuestionProps) {
  const t = useT();
  const text = useMessageText();
  // An answered question is no longer open, but must not move away under the pointer.
  const [answered, setAnswered] = useState<string[]>([]);
  const asked = questions.filter(({ key, open }) => open || answered.includes(key));
  const others = questions.filter((question) => !asked.includes(question));
  const field = (question: ProposalQuestion) => ({
    label: text(question.text, question.textDetail),
    value: answers[question.key] ?? question.answer,
  });
  const optionsOf = ({ options }: ProposalQuestion) =>
    options.map((one) => ({ value: one.value, label: text(one.text, one.textDetail) }));
  return (
    <>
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

interface Props {
  /** A table that was just loaded, and what it holds. Absent: the server looks for orders. */
  loaded?: { table: string; role: string; onReject(): void };
  /** What an import has derived from its samples. Its tables replace that of `loaded`. */
  hints?: { tables: string[]; answers: Record<string, string>; statuses: StatusChoice[] };
  /** Shown if no table looks like purchases. */
  empty?: ReactNode;
}

export function Proposal({ loaded, hints, empty }: Props) {
  const t = useT();
  const f = useFormat();
  const [answers, setAnswers] = useState(hints?.answers ?? {});
  const [statuses, setStatuses] = useState(hints?.statuses ?? []);
  const [isPlanning, setPlanning] = useState(false);
  const tables = hints?.tables ?? (loaded ? [loaded.table] : []);
  const query = useRead(BusinessEventService.method.proposeBusinessEvent, {
    tables,
    answers,
    statuses,
  });
  // An answer that the server rejects must not take away the form in which it can be changed.
  const [response, setResponse] = useState(query.data);
  if (query.data && query.data !== response) setResponse(query.data);
  // What the samples suggest may not fit all of the rows.
  if (query.isError && !response && answers === hints?.answers) setAnswers({});
  const { preview, questions = [] } = response ?? {};
  const event = preview?.event;
  const saved = useBusinessEvent(event?.name);
  const apply = useWrite(CatalogService.method.apply);
  const remove = useWrite(BusinessEventService.method.deleteBusinessEvent);
  // A first purchase is saved at once as unconfirmed, so that the overview has figures to label.
  const { mutate: saveDraft, isPending: isSaving } = useWrite(CatalogService.method.apply);
  const first = loaded && event?.edit?.revision === 0n ? event.edit : undefined;
  const mayBeFirst = useRef(true);
  useEffect(() => {
    if (first && mayBeFirst.current) saveDraft({ edits: [first] });
    if (event) mayBeFirst.current = false;
  }, [first, event, saveDraft]);

  if (!preview || !event?.edit) return <Loaded query={query}>{() => empty}</Loaded>;
  const isCatalogue = loaded?.role === "products";
  const words = { event: f.name(event) };
  if (isCatalogue && preview.warningDetails.some(({ id }) => id === "proposal_not_linked")) {
    return <Warnings of={preview} />;
  }
  if (!preview.changed && (event.confirmed || isCatalogue)) {
    const title = (
      <Group component="span" gap={6} role="status">
        <CircleCheck size={16} color="var(--success)" />
        {t(isCatalogue ? "propose.linked" : "propose.done", words)}
      </Group>
    );
    return (
      <Section
        title={title}
        actions={<Link to={paths.businessEvent(event.name)}>{t("definition.open")}</Link>}
      >
        <Stack gap="sm">
          <Totals preview={preview} />
          <Warnings of={preview} />
        </Stack>
      </Section>
    );
  }

  const json = JSON.stringify({
    ...JSON.parse(event.edit.json),
    confirmed: event.confirmed || !isCatalogue,
  });
  const request = { edits: [{ json, revision: event.edit.revision }] };
  const isBusy = query.isPlaceholderData || isSaving || apply.isPending || remove.isPending;
  // Another source changes confirmed figures, so its effects are shown first.
  const needsPlan = event.confirmed && !isCatalogue;
  const added = event.columns.filter(
    ({ name }) => event.properties.includes(name) && !saved?.properties.includes(name),
  );
  const role = isCatalogue ? "products" : loaded?.role === "refunds" ? "refunds" : "orders";
  const reject = () =>
    saved && isDraftOf(saved, loaded?.table)
      ? remove.mutate({ name: saved.name }, { onSuccess: loaded?.onReject })
      : loaded?.onReject();
  const actions = (
    <>
      {loaded?.role === "orders" && (
        <Button variant="subtle" color="gray" disabled={isBusy} onClick={reject}>
          {t("propose.reject")}
        </Button>
      )}
      <Button
        disabled={isBusy || query.isError}
        onClick={() => (needsPlan ? setPlanning(true) : apply.mutate(request))}
      >
        {t(isCatalogue ? "propose.link" : needsPlan ? "propose.add" : "propose.confirm")}
      </Button>
    </>
  );
  const asked = (
    <Questions
      {...{ questions, answers }}
      onAnswer={(key, value) => setAnswers({ ...answers, [key]: value })}
    />
  );
  return (
    <Section
      title={t(event.confirmed || isCatalogue ? `propose.${role}` : "propose.title", words)}
      description={t(isCatalogue ? "propose.products.help" : "propose.help", {
        ...words,
        properties: f.list(added.map(f.name)),
      })}
      actions={actions}
    >
      <Stack gap="sm" aria-busy={query.isPlaceholderData}>
        <ChangeError error={apply.error} proposal={request} />
        <ErrorNotice error={query.error ?? remove.error} />
        {isCatalogue ? (
          <>
            <Warnings of={preview} />
            {asked}
          </>
        ) : (
          <Preview
            preview={preview}
            choices={statuses}
            onChoose={(choice) => setStatuses(withChoice(statuses, choice))}
          >
            {asked}
          </Preview>
        )}
      </Stack>
      <PlanDialog
        request={isPlanning ? request : undefined}
        title={t("save.title", { name: words.event })}
        onClose={() => setPlanning(false)}
        onApplied={() => setPlanning(false)}
      />
    </Section>
  );
}
