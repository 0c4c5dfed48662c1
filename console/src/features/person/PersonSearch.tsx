// The list of people, and its search. The searched text stays out of the URL.
import { ActionIcon, Button, Group, Stack, Text } from "@mantine/core";
import { ChevronLeft, ChevronRight, Search, SearchX, Users } from "lucide-react";
import { useEffect, useState } from "react";
import { useRpc } from "@/api";
import { useTags } from "@/api/catalog";
import {
  ProfileService,
  type SearchPeopleResponse,
} from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { useSession } from "@/api/session";
import { go, Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { setPersonQuery, usePersonQuery } from "@/app/personQuery";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { LookupForm } from "./Lookup";
import { PeopleTable } from "./PeopleTable";
import { listedTags, noMatchHint } from "./search";
import { useT } from "./texts";

export function PersonSearch() {
  const [t, { can }, text] = [useT(), useSession(), usePersonQuery()];
  return (
    <Stack gap="sm">
      <Stack gap={4} maw={560}>
        <LookupForm value={text} onSubmit={setPersonQuery} primary />
        <Text size="xs" c="dimmed">
          {t("list.hint")}
        </Text>
      </Stack>
      {text || can("list_members") ? (
        // The position in one search means nothing in another.
        <Results key={text} text={text} />
      ) : (
        <Empty icon={Search} title={t("list.start")} description={t("list.startHint")} />
      )}
    </Stack>
  );
}

/** Where a page starts, and how many people come before it. */
interface Position {
  afterOneid: bigint;
  before: number;
}

function Results({ text }: { text: string }) {
  const definitions = useTags();
  const tags = listedTags(definitions.data?.tags ?? []);
  const [positions, setPositions] = useState<Position[]>([]);
  const { afterOneid, before } = positions.at(-1) ?? { afterOneid: 0n, before: 0 };
  const query = useRpc(
    ProfileService.method.searchPeople,
    { query: text, with: tags.map(({ name }) => name), afterOneid },
    { enabled: !definitions.isPending, gcTime: 0 },
  );
  const only = query.data?.total === 1n ? query.data.people[0] : undefined;
  const identified = only?.matchedType ? only.oneid : undefined;
  useEffect(() => {
    if (identified === undefined) return;
    // Otherwise Back would return to this result, and jump forward again.
    setPersonQuery("");
    go(paths.person(identified));
  }, [identified]);

  function next({ nextAfterOneid, people }: SearchPeopleResponse) {
    if (query.isPlaceholderData) return;
    setPositions([...positions, { afterOneid: nextAfterOneid, before: before + people.length }]);
  }
  return (
    <Loaded query={query} height={400}>
      {(page) =>
        page.people.length === 0 && positions.length === 0 ? (
          <Nobody text={text} page={page} />
        ) : (
          <Stack gap="xs">
            <Section flush>
              <PeopleTable page={page} tags={tags} />
            </Section>
            <Pager
              page={page}
              before={before}
              onPrevious={positions.length ? () => setPositions(positions.slice(0, -1)) : undefined}
              onNext={page.nextAfterOneid ? () => next(page) : undefined}
            />
            <Gaps page={page} />
          </Stack>
        )
      }
    </Loaded>
  );
}

interface PagerProps {
  page: SearchPeopleResponse;
  before: number;
  onPrevious?(): void;
  onNext?(): void;
}

function Pager({ page: { people, total }, before, onPrevious, onNext }: PagerProps) {
  const [t, f] = [useT(), useFormat()];
  const range = { from: f.number(before + 1), to: f.number(before + people.length) };
  return (
    <Group gap="xs" justify="flex-end">
      <Text c="dimmed" size="xs" role="status">
        {people.length > 0 &&
          (total === undefined
            ? t("list.range", range)
            : t("list.rangeOf", { ...range, total: f.number(total) }))}
      </Text>
      <ActionIcon
        variant="default"
        aria-label={t("list.previous")}
        disabled={!onPrevious}
        onClick={onPrevious}
      >
        <ChevronLeft size={16} />
      </ActionIcon>
      <ActionIcon variant="default" aria-label={t("list.next")} disabled={!onNext} onClick={onNext}>
        <ChevronRight size={16} />
      </ActionIcon>
    </Group>
  );
}

/** Says why the list has no names or no phone numbers. */
function Gaps({ page }: { page: SearchPeopleResponse }) {
  const [t, { can }] = [useT(), useSession()];
  const gaps = [
    page.nameTags.length === 0 && t(can("define_tags") ? "list.noNames" : "list.noVisibleNames"),
    page.phoneTypes.length === 0 && t("list.noPhones"),
  ];
  return gaps
    .filter((gap) => gap !== false)
    .map((gap) => (
      <Text key={gap} size="xs" c="dimmed">
        {gap}
      </Text>
    ));
}

function Nobody({ text, page }: { text: string; page: SearchPeopleResponse }) {
  const [t, { can, scope }] = [useT(), useSession()];
  const scopeHint = scope && <div>{t("search.scopeHint")}</div>;
  if (text) {
    return (
      <div role="status" style={{ overflowWrap: "anywhere" }}>
        <Empty
          icon={SearchX}
          title={t("list.none", { value: text })}
          description={
            <>
              <div>{t(`list.none.${noMatchHint(text, page)}`)}</div>
              {scopeHint}
            </>
          }
        />
      </div>
    );
  }
  const upload = can("load") && (
    <Button component={Link} to={paths.upload()}>
      {t("list.upload")}
    </Button>
  );
  return <Empty icon={Users} title={t("list.empty")} description={scopeHint} action={upload} />;
}
