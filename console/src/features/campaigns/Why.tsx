// Why one person got a campaign's messages, or why not.
import { Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc } from "@/api";
import { LaunchService } from "@/api/gen/tagma/delivery/v1/launch_service_pb";
import { Sentence } from "@/features/business-events/Definition";
import { PersonInput } from "@/features/delivery-form/Preview";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { useT } from "./texts";

export function Why({ name }: { name: string }) {
  const t = useT();
  const f = useFormat();
  const [oneid, setOneid] = useState(0n);
  const query = useRpc(LaunchService.method.explainCampaign, oneid ? { name, oneid } : undefined, {
    staleTime: 0,
  });
  return (
    <Stack maw={720}>
      <Text c="dimmed">{t("why.note")}</Text>
      <PersonInput label={t("why.person")} action={t("why.explain")} onFound={setOneid} />
      {oneid !== 0n && (
        <Loaded query={query} height={96}>
          {({ facts }) =>
            facts.map(({ timeUnixUs, text, detail }) => (
              <div key={`${timeUnixUs} ${text}`}>
                <Text size="xs" c="dimmed">
                  {timeUnixUs === undefined ? t("why.now") : f.time(timeUnixUs)}
                </Text>
                <Text>
                  <Sentence of={{ sentence: text, sentenceDetail: detail }} />
                </Text>
              </div>
            ))
          }
        </Loaded>
      )}
    </Stack>
  );
}
