// The parts of a lookup by identifier that the search and the merge dialog share.
import { Button, CloseButton, Group, Stack, Text, TextInput } from "@mantine/core";
import { Search } from "lucide-react";
import { useEffect, useState } from "react";
import type { FoundPerson, TriedType } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import { useSession } from "@/api/session";
import { useFormat } from "@/i18n/format";
import { Facts } from "@/ui/Facts";
import { useT } from "./texts";

const IDENTIFIERS_SHOWN = 4;
const QUERY_LENGTH_MAX = 200;
const VALUE_LENGTH_MAX = 1000;

export const typeLabel = (type: string) => (type === "oneid" ? "OneID" : type);

interface FormProps {
  value: string;
  onSubmit(value: string): void;
  /** The search of the list of people, which also matches names and the ends of numbers. */
  primary?: boolean;
}

export function LookupForm({ value, onSubmit, primary }: FormProps) {
  const t = useT();
  const [text, setText] = useState(value);
  useEffect(() => setText(value), [value]);
  function edit(next: string) {
    setText(next);
    if (!next) onSubmit("");
  }
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        onSubmit(text.trim());
      }}
    >
      <Group gap="xs" wrap="nowrap">
        <TextInput
          flex={1}
          aria-label={t(primary ? "list.search" : "search.label")}
          placeholder={t(primary ? "list.search" : "search.placeholder")}
          leftSection={<Search size={16} />}
          rightSection={
            primary && text && <CloseButton aria-label={t("list.clear")} onClick={() => edit("")} />
          }
          value={text}
          onChange={(event) => edit(event.currentTarget.value)}
          maxLength={primary ? QUERY_LENGTH_MAX : VALUE_LENGTH_MAX}
          autoComplete="off"
          autoFocus={primary}
          data-autofocus
        />
        <Button type="submit" variant={primary ? undefined : "default"}>
          {t("search.find")}
        </Button>
      </Group>
    </form>
  );
}

export function FoundSummary({ person }: { person: FoundPerson }) {
  const [t, f] = [useT(), useFormat()];
  const shown = person.identifiers.slice(0, IDENTIFIERS_SHOWN);
  return (
    <Text
      component="span"
      display="block"
      size="xs"
      c="dimmed"
      style={{ overflowWrap: "anywhere" }}
    >
      {[
        t("search.matched", { types: f.list(person.matchedTypes.map(typeLabel)) }),
        ...shown.map(({ type, value }) => `${type} ${value}`),
      ].join(" · ")}
    </Text>
  );
}

export function NobodyFound({ value, tried }: { value: string; tried: TriedType[] }) {
  const [t, { scope }] = [useT(), useSession()];
  return (
    <Stack gap="xs" role="status">
      <Text fw={600} style={{ overflowWrap: "anywhere" }}>
        {t("search.none", { value })}
      </Text>
      <Text c="dimmed">{t("search.noneHint")}</Text>
      <Facts
        items={tried.map(({ type, outcome }) => ({
          label: typeLabel(type),
          value: t(outcome === "unusable" ? "search.unusable" : "search.not_found"),
        }))}
      />
      {scope && <Text c="dimmed">{t("search.scopeHint")}</Text>}
    </Stack>
  );
}
