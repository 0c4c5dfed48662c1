// Looks up one person by any identifier, and explains why they are or are not in the audience.
import { Button, Group, Text, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { call, readAt } from "@/api";
import { IdentityService } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { WhyDialog } from "@/features/people-panel/WhyDialog";
import { useErrorText } from "@/i18n/errors";
import { PersonName } from "@/ui/PersonLink";
import { useT } from "./texts";

/** Reports the one person who matches, or the one whom the user picks among several. */
export function PersonFinder({ onFound }: { onFound(oneid: bigint | undefined): void }) {
  const t = useT();
  const errorText = useErrorText();
  // An identifier never goes into the URL.
  const [typed, setTyped] = useState("");
  const search = useMutation({
    async mutationFn(value: string) {
      const { logIndex } = await readAt();
      return (await call(IdentityService.method.findPeople, { value, logIndex })).people;
    },
    onSuccess: (people) => onFound(people.length === 1 ? people[0]?.oneid : undefined),
  });
  const found = search.data;
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        if (typed.trim()) search.mutate(typed.trim());
      }}
    >
      <Group gap="xs">
        <TextInput
          w={264}
          aria-label={t("check.label")}
          placeholder={t("check.label")}
          value={typed}
          onChange={(event) => {
            setTyped(event.currentTarget.value);
            search.reset();
          }}
        />
        <Button type="submit" variant="default" loading={search.isPending}>
          {t("check.submit")}
        </Button>
        <Text c={search.error ? "red" : "dimmed"} role="status">
          {search.error && errorText(search.error)}
          {found?.length === 0 && t("check.nobody")}
          {found && found.length > 1 && t("check.several")}
        </Text>
        {found &&
          found.length > 1 &&
          found.map(({ oneid }) => (
            <Button key={oneid} variant="subtle" onClick={() => onFound(oneid)}>
              <PersonName oneid={oneid} />
            </Button>
          ))}
      </Group>
    </form>
  );
}

export function PersonCheck({ tree }: { tree: Expression }) {
  const [explained, setExplained] = useState<bigint>();
  return (
    <>
      <PersonFinder onFound={setExplained} />
      {explained !== undefined && (
        <WhyDialog tree={tree} oneid={explained} onClose={() => setExplained(undefined)} />
      )}
    </>
  );
}
