// Finds a person, and shows what the slot that is being edited gives them.
import { Stack } from "@mantine/core";
import { useState } from "react";
import { useRpc } from "@/api";
import { SlotService } from "@/api/gen/tagma/slot/v1/slot_service_pb";
import { PersonFinder } from "@/features/audience-detail/PersonCheck";
import { Loaded } from "@/ui/Loaded";
import { PersonLink } from "@/ui/PersonLink";
import { Section } from "@/ui/Section";
import { Explanation } from "./Explanation";
import type { Subject } from "./queries";
import classes from "./Slots.module.css";
import { useT } from "./texts";

function Result({ oneid, subject: { name, json } }: { oneid: bigint; subject: Subject }) {
  const query = useRpc(SlotService.method.explainSlots, {
    person: `oneid:${oneid}`,
    slots: name ? [name] : [],
    json,
  });
  return (
    <>
      <PersonLink oneid={oneid} />
      <Loaded query={query} height={96}>
        {({ slots: [slot] }) => slot && <Explanation of={slot} open />}
      </Loaded>
    </>
  );
}

export function PersonPreview({ subject }: { subject: Subject }) {
  const t = useT();
  const [oneid, setOneid] = useState<bigint>();
  return (
    <Section title={t("preview")} description={t("preview.note")}>
      <Stack gap="xs" className={classes.preview}>
        <PersonFinder onFound={setOneid} />
        {oneid !== undefined && subject.isComplete && (
          <Result key={oneid} oneid={oneid} subject={subject} />
        )}
      </Stack>
    </Section>
  );
}
