// The server's proposal for the purchase and the other concepts, which the user confirms.
import { Button, Group, Stack, Text } from "@mantine/core";
import { CircleCheck } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useWrite } from "@/api";
import { isDraftOf, useBusinessEvent } from "@/api/businessEvents";
import type {
  BusinessEventPreview,
  ConceptProposal,
  ProposalQuestion,
} from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { ChangeError } from "@/ui/ChangeError";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { PlanDialog } from "@/ui/PlanDialog";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { Concepts, idOf, useConceptName } from "./Concepts";
import classes from "./Events.module.css";
import { Preview, Totals } from "./Preview";
import { type FindColumn, needsAnswer, QuestionsByTable } from "./Questions";
import { useT } from "./texts";
import { editOf, type Hints, hasUnclassified, useConceptRun, useProposal } from "./useProposal";

interface Props {
  /** A table that was just loaded, and what it holds. Absent: the server examines every table. */
  loaded?: { table: string; role: string; onReject(): void; onSaved?(): void };
  /** Its tables replace that of `loaded`. */
  hints?: Hints;
  findColumn?: FindColumn;
  /** The number of all people, to show beside the purchase. */
  population?: bigint;
  /** Shown if there is nothing to propose. */
  empty?: ReactNode;
}

interface ConfirmedProps {
  purchase?: BusinessEventPreview;
  isCatalogue: boolean;
  population?: bigint;
  /** Computes the tags of the concepts that were saved. */
  run: ReturnType<typeof useConceptRun>;
}

function Confirmed({ purchase, isCatalogue, population, run }: ConfirmedProps) {
  const t = useT();
  const f = useFormat();
  const conceptName = useConceptName();
  const concepts = run.variables ?? [];
  const only = concepts.length === 0 ? purchase?.event : undefined;
  const title = (
    <Group component="span" gap={6} wrap="nowrap" role="status" aria-busy={run.isPending}>
      <CircleCheck size={16} color="var(--success)" />
      {only
        ? t(isCatalogue ? "propose.linked" : "propose.done", { event: f.name(only) })
        : t("propose.allDone")}
    </Group>
  );
  const to = only ? paths.businessEvent(only.name) : paths.businessEvents();
  const names = [...(purchase ? ["purchase"] : []), ...concepts.map(({ concept }) => concept)];
  const warnings = run.data?.map((tag) => t("propose.tagFailed", { tag })) ?? [];
  return (
    <Section title={title} actions={<Link to={to}>{t("definition.open")}</Link>}>
      <Stack gap="sm">
        {purchase && <Totals preview={purchase} population={population} />}
        {!only && <Text c="dimmed">{f.list(names.map(conceptName))}</Text>}
        <Warnings of={purchase} />
        <Warnings of={{ warnings }} />
        <ErrorNotice error={run.error} onRetry={() => run.mutate(concepts)} />
      </Stack>
    </Section>
  );
}

/** The heading, its help and the button's label, for a proposal of only the purchase. */
function usePurchaseWords(preview: BusinessEventPreview | undefined, loadedRole?: string) {
  const t = useT();
  const f = useFormat();
  const event = preview?.event;
  const saved = useBusinessEvent(event?.name);
  if (!event) return undefined;
  const added = event.columns.filter(
    ({ name }) => event.properties.includes(name) && !saved?.properties.includes(name),
  );
  const words = { event: f.name(event), properties: f.list(added.map(f.name)) };
  if (loadedRole === "products") {
    const help = t("propose.products.help", words);
    return { title: t("propose.products"), help, confirm: t("propose.link") };
  }
  const extension = loadedRole === "refunds" ? "propose.refunds" : "propose.orders";
  return {
    title: t(event.confirmed ? extension : "propose.title", words),
    help: t("propose.help"),
    confirm: t("propose.confirm"),
  };
}

export function Proposal({ loaded, hints, findColumn, population, empty }: Props) {
  const t = useT();
  const conceptName = useConceptName();
  const proposal = useProposal(hints ?? { tables: loaded ? [loaded.table] : [] }, Boolean(loaded));
  const { query, response, answers, statuses } = proposal;
  const { preview, questions = [], concepts: proposed = [] } = response ?? {};
  const event = preview?.event;
  const saved = useBusinessEvent(event?.name);
  const purchaseWords = usePurchaseWords(preview, loaded?.role);
  const [omitted, setOmitted] = useState<string[]>([]);
  const [isPlanning, setPlanning] = useState(false);
  const apply = useWrite(CatalogService.method.apply);
  const remove = useWrite(DocumentService.method.deleteDocument);
  const run = useConceptRun();

  const isCatalogue = loaded?.role === "products";
  if (isCatalogue && preview?.warningDetails.some(({ id }) => id === "proposal_not_linked")) {
    return <Warnings of={preview} />;
  }
  const isOpen = preview?.changed || !(event?.confirmed || isCatalogue);
  const purchase = isOpen ? preview : undefined;
  if (!run.isIdle || (preview && !purchase && proposed.length === 0)) {
    if (!loaded && run.isIdle) return <Text role="status">{t("propose.nothing")}</Text>;
    return <Confirmed purchase={preview} {...{ isCatalogue, population, run }} />;
  }
  if (!purchase && proposed.length === 0) return <Loaded query={query}>{() => empty}</Loaded>;

  const concepts = proposed.filter((one) => !omitted.includes(idOf(one)));
  const edits = concepts.map((one) => editOf(one.edit, Boolean(one.preview)));
  if (purchase) edits.unshift(editOf(event?.edit, !isCatalogue));
  const previews = [isCatalogue ? undefined : purchase, ...concepts.map((one) => one.preview)];
  const lacksClass = previews.some(hasUnclassified);
  const lacksAnswer = Boolean(purchase) && needsAnswer(questions);
  const isBusy = proposal.isBusy || apply.isPending || remove.isPending;
  // Another source changes confirmed figures, so its effects are shown first.
  const extendsSaved = (one: ConceptProposal) => Boolean(one.preview && one.edit?.revision);
  const needsPlan = (purchase?.event?.confirmed && !isCatalogue) || concepts.some(extendsSaved);
  const words = (proposed.length === 0 && purchaseWords) || {
    title: t("propose.all"),
    help: t("propose.allHelp"),
    confirm: t(purchase ? "propose.confirm" : "propose.confirmAll"),
  };
  function onSaved() {
    run.mutate(concepts);
    loaded?.onSaved?.();
  }
  const reject = () =>
    saved && isDraftOf(saved, loaded?.table, ...(hints?.tables ?? []))
      ? remove.mutate(
          { kind: "business_event", name: saved.name, revision: saved.edit?.revision },
          { onSuccess: loaded?.onReject },
        )
      : loaded?.onReject();
  const actions = (
    <>
      {purchase && loaded?.role === "orders" && (
        <Button variant="subtle" color="gray" disabled={isBusy} onClick={reject}>
          {t("propose.reject")}
        </Button>
      )}
      <Button
        disabled={isBusy || query.isError || edits.length === 0 || lacksClass || lacksAnswer}
        onClick={() =>
          needsPlan ? setPlanning(true) : apply.mutate({ edits }, { onSuccess: onSaved })
        }
      >
        {needsPlan ? t("propose.add") : words.confirm}
      </Button>
    </>
  );
  const ask = (own: ProposalQuestion[]) => (
    <QuestionsByTable
      questions={own}
      error={query.error}
      onAnswer={proposal.answer}
      {...{ answers, findColumn }}
    />
  );
  const withConsumption = concepts.some(({ concept }) => concept === "consumption");
  const show = (own: BusinessEventPreview, asked: ProposalQuestion[]) => (
    <Preview
      preview={own}
      choices={statuses}
      onChoose={proposal.choose}
      withConsumption={withConsumption}
      population={own === purchase ? population : undefined}
    >
      {ask(asked)}
    </Preview>
  );
  return (
    <Section title={words.title} description={words.help} actions={actions}>
      <Stack gap="sm" aria-busy={query.isPlaceholderData}>
        <ChangeError error={apply.error} proposal={{ edits }} />
        <ErrorNotice error={query.error ?? remove.error} />
        {(lacksAnswer || lacksClass) && (
          <Warnings of={{ warnings: [t(lacksAnswer ? "propose.answer" : "propose.classify")] }} />
        )}
        {purchase && (
          <Stack gap="xs" className={classes.part}>
            {proposed.length > 0 && <Text fw={600}>{conceptName("purchase")}</Text>}
            {isCatalogue && <Warnings of={purchase} />}
            {isCatalogue || lacksAnswer ? ask(questions) : show(purchase, questions)}
          </Stack>
        )}
        <Concepts concepts={proposed} omitted={omitted} onOmit={setOmitted}>
          {(one) => one.preview && show(one.preview, one.questions)}
        </Concepts>
      </Stack>
      <PlanDialog
        request={isPlanning ? { edits } : undefined}
        title={words.title}
        onClose={() => setPlanning(false)}
        onApplied={onSaved}
      />
    </Section>
  );
}
