// Which purposes one person refuses.
import { Badge, Box, Button, Group, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { type PersonPurpose, PurposeService } from "@/api/gen/tagma/privacy/v1/purpose_service_pb";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { PURPOSES, type Purpose, useT } from "./texts";

export default function PersonPurposes({ oneid }: { oneid: bigint }) {
  const [t, person] = [useT(), `oneid:${oneid}`];
  const query = useRpc(PurposeService.method.getRefusals, { person }, { staleTime: 0 });
  return (
    <Box mb="md">
      <Section title={t("title")} description={t("person.note")}>
        <Loaded query={query} height={96}>
          {({ purposes }) => (
            <Stack>
              {PURPOSES.map((purpose) => {
                const state = purposes.find((each) => each.purpose === purpose);
                return state && <Row key={purpose} {...{ person, purpose, state }} />;
              })}
            </Stack>
          )}
        </Loaded>
      </Section>
    </Box>
  );
}

interface RowProps {
  person: string;
  purpose: Purpose;
  state: PersonPurpose;
}

function Row({ person, purpose, state }: RowProps) {
  const t = useT();
  const [asked, setAsked] = useState<"refuse" | "withdraw">();
  const action = state.recorded ? "withdraw" : "refuse";
  const status = state.bySegment ? "bySegment" : state.refused ? "refused" : "allowed";
  const change = () =>
    write(PurposeService.method.setRefusals, {
      purpose,
      withdraw: asked === "withdraw",
      people: [person],
    });
  return (
    <Group role="group" aria-label={t(purpose)} gap="xs" align="flex-start">
      <Box flex="1 1 240px">
        <Group gap="xs">
          <Text fw={500}>{t(purpose)}</Text>
          <Badge color={state.refused ? "red" : "green"}>{t(status)}</Badge>
        </Group>
        <Text size="xs" c="dimmed">
          {t(`${purpose}.about`)} {state.bySegment && t("bySegment.hint")}
        </Text>
      </Box>
      <Button variant="subtle" size="compact-sm" onClick={() => setAsked(action)}>
        {t(action)}
      </Button>
      {asked && (
        <ConfirmDialog
          opened
          title={`${t(asked)} · ${t(purpose)}`}
          onClose={() => setAsked(undefined)}
          onConfirm={change}
        >
          {t(asked === "withdraw" ? "withdraw.ask" : `${purpose}.about`)}
        </ConfirmDialog>
      )}
    </Group>
  );
}
