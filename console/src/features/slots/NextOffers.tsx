// "What to offer next": what each slot shows to one person, for their profile and the sidebar.
import { Stack, Text } from "@mantine/core";
import { useRpc } from "@/api";
import { SlotService } from "@/api/gen/tagma/slot/v1/slot_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { titleOf } from "./draft";
import { Explanation } from "./Explanation";
import { useSlots } from "./queries";
import { useT } from "./texts";

export default function NextOffers({ oneid }: { oneid: bigint }) {
  const [t, { can }] = [useT(), useSession()];
  const hasSlots = Boolean(useSlots().data?.slots.length);
  const request = hasSlots ? { person: `oneid:${oneid}` } : undefined;
  const query = useRpc(SlotService.method.explainSlots, request);
  if (!hasSlots) return null;
  return (
    <Section title={t("next")}>
      <Loaded query={query} height={96}>
        {({ slots }) => (
          <Stack>
            {slots.map((slot) => {
              const name = slot.decision?.slot ?? "";
              const title = titleOf({ name, title: slot.title });
              return (
                <div key={name} data-slot={name}>
                  <Text size="xs" c="dimmed" lh="24px">
                    {can("deliver") ? <Link to={paths.slot(name)}>{title}</Link> : title}
                  </Text>
                  <Explanation of={slot} />
                </div>
              );
            })}
          </Stack>
        )}
      </Loaded>
    </Section>
  );
}
