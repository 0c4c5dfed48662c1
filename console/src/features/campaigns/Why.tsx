// Why one person got a campaign's messages, or why not.
import { Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc } from "@/api";
import { LaunchService } from "@/api/gen/tagma/delivery/v1/launch_service_pb";
import { PersonInput } from "@/features/delivery-form/Preview";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { useT } from "./texts";

export function Why({ name }: { name: string }) {
  const [t, f, words] = [useT(), useFormat(), useMessageText()];
  const [oneid, setOneid] = useState(0n);
  const query = useRpc(LaunchService.method.explainCampaign, oneid ? { name, oneid } : undefined, {
    staleTime: 0,
  });
  return (
    <Stack maw={720}>
      <Text c="dimmed">{t("why.note")}</Text>
      <PersonInput onFound={setOneid} />
      {oneid !== 0n && (
        <Loaded query={query} height={96}>
          {({ facts }) =>
            facts.map(({ timeUnixUs, text, detail }) => (
              <div key={`${timeUnixUs} ${text}`}>
                <Text size="xs" c="dimmed">
                  {timeUnixUs === undefined ? t("why.now") : f.time(timeUnixUs)}
                </Text>
                <Text>{words(text, detail)}</Text>
              </div>
            ))
          }
        </Loaded>
      )}
    </Stack>
  );
}
