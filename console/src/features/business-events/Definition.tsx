// What a figure means, in one sentence, and whether a user has confirmed it.
import { ActionIcon, Badge, Popover, Text } from "@mantine/core";
import { Info } from "lucide-react";
import { useBusinessEvent, useMetrics } from "@/api/businessEvents";
import { useTables } from "@/api/catalog";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { useT } from "./texts";

interface Described {
  name?: string;
  sentence: string;
  sentenceDetail?: Diagnostic;
}

/** A metric's sentence without the rows that it counts. */
export const calculationOf = ({ sentence, sentenceDetail }: Described) => ({
  sentence: sentenceDetail?.arguments.value ?? sentence,
  sentenceDetail: sentenceDetail?.nested.value,
});

export function Sentence({ of }: { of: Described }) {
  const f = useFormat();
  const tables = useTables().data?.tables;
  // A sentence quotes a table, and then columns of that table.
  let table: Table | undefined;
  function displayName(name: string) {
    const column = table?.columns.find((each) => each.name === name);
    const named = column ? undefined : tables?.find((each) => each.name === name);
    table = named ?? table;
    return f.name(column ?? named ?? { name });
  }
  const text = useMessageText()(of.sentence, of.sentenceDetail).replace(
    /[`“]([^`”]*)[`”]/g,
    (_, name: string) => `“${displayName(name)}”`,
  );
  return text.charAt(0).toUpperCase() + text.slice(1);
}

interface Props {
  of?: Described;
  metric?: string;
  /** Nothing is shown for a name that is not a business event's. */
  event?: string;
}

export function Definition(props: Props) {
  const t = useT();
  const metric = useMetrics().find(({ name }) => name === (props.metric ?? props.of?.name));
  const event = useBusinessEvent(props.event ?? metric?.events[0] ?? props.of?.name);
  const described = props.of ?? metric ?? event;
  if (!described?.sentence) return null;
  return (
    <Popover width={320} position="bottom-start" trapFocus returnFocus>
      <Popover.Target>
        <ActionIcon
          variant="subtle"
          color="gray"
          size={24}
          aria-label={t("definition")}
          style={{ verticalAlign: "middle" }}
        >
          <Info size={14} />
        </ActionIcon>
      </Popover.Target>
      <Popover.Dropdown>
        <Text mb={4}>
          <Sentence of={described} />
        </Text>
        {event && <Link to={paths.businessEvent(event.name)}>{t("definition.open")}</Link>}
      </Popover.Dropdown>
    </Popover>
  );
}

export function Unconfirmed({ event: name }: { event: string | undefined }) {
  const t = useT();
  const event = useBusinessEvent(name);
  if (!event || event.confirmed) return null;
  return (
    <Badge color="yellow" flex="none">
      {t("unconfirmed")}
    </Badge>
  );
}
