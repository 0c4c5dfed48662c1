// Finds a person by any identifier. The value stays out of the URL.
import { Paper, Stack, Text } from "@mantine/core";
import { useEffect } from "react";
import { useReadPoint, useRpc } from "@/api";
import { useIdentifierTypes } from "@/api/catalog";
import { IdentityService } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import { everybody } from "@/api/people";
import { useSession } from "@/api/session";
import { go, Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { setPersonQuery, usePersonQuery } from "@/app/personQuery";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { FoundSummary, LookupForm, NobodyFound } from "./Lookup";
import { useT } from "./texts";

export function PersonSearch() {
  const [t, f, common, { can }] = [useT(), useFormat(), useCommon(), useSession()];
  const value = usePersonQuery();
  const found = useRpc(IdentityService.method.findPeople, value ? { value } : undefined, {
    placeholderData: undefined,
    gcTime: 0,
  });
  const types = useIdentifierTypes().data?.types.map((type) => type.name) ?? [];
  const population = useReadPoint()?.population;
  const only = found.data?.people.length === 1 ? found.data.people[0] : undefined;
  useEffect(() => {
    if (!only) return;
    // Otherwise Back would return to this result, and jump forward again.
    setPersonQuery("");
    go(paths.person(only.oneid));
  }, [only]);
  return (
    <Stack maw={640} mx="auto" mt="xl" gap="lg">
      <Stack gap="xs">
        <LookupForm value={value} onSubmit={setPersonQuery} primary />
        <Text size="xs" c="dimmed">
          {t("search.types", { types: f.list([...types, "OneID"]) })}
        </Text>
      </Stack>
      {value && !only && (
        <Loaded query={found} height={120}>
          {({ people, tried }) =>
            people.length === 0 ? (
              <NobodyFound value={value} tried={tried} />
            ) : (
              <Stack gap="xs">
                <Text role="status">{t("search.found", { count: people.length })}</Text>
                {people.map((person) => (
                  <Paper key={person.oneid} withBorder p="sm">
                    <Link to={paths.person(person.oneid)}>
                      {t("person", { oneid: person.oneid })}
                    </Link>
                    <FoundSummary person={person} />
                  </Paper>
                ))}
              </Stack>
            )
          }
        </Loaded>
      )}
      {!value && Boolean(population) && can("list_members") && (
        <Text c="dimmed">
          <PeopleCount count={population} people={{ tree: everybody }} title={common("everybody")}>
            {t("search.browse", { count: population })}
          </PeopleCount>
        </Text>
      )}
    </Stack>
  );
}
