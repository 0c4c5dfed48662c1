// The server's check of a send, a campaign or an audience that is about to be used.
import { Group, Stack, Text } from "@mantine/core";
import { Check, TriangleAlert } from "lucide-react";
import { useRpc } from "@/api";
import {
  type CheckLaunchRequest,
  LaunchService,
} from "@/api/gen/tagma/delivery/v1/launch_service_pb";
import { useSession } from "@/api/session";
import { Loaded } from "@/ui/Loaded";
import { Warnings } from "@/ui/Warnings";
import { useT } from "./texts";

const TOPICS = ["audience", "tags", "sources", "consent", "goal", "coupons", "variables"] as const;

/** A dialog disables its confirmation while this loads, so that no warning comes too late. */
export function useLaunchCheck(subject: CheckLaunchRequest["subject"] | undefined) {
  const request = useSession().can("count") ? subject && { subject } : undefined;
  return useRpc(LaunchService.method.checkLaunch, request, { gcTime: 0 });
}

export function LaunchChecklist({ subject }: Pick<CheckLaunchRequest, "subject">) {
  const t = useT();
  const mayCount = useSession().can("count");
  const query = useLaunchCheck(subject);
  if (!mayCount) return null;
  return (
    <Loaded query={query} height={96}>
      {({ checks, strict }) => (
        <Stack gap={6} role="group" aria-label={t("check")}>
          {TOPICS.map((topic) => {
            const check = checks.find((each) => each.topic === topic);
            if (!check) return null;
            const passed = check.warnings.length === 0;
            const Icon = passed ? Check : TriangleAlert;
            return (
              <Stack key={topic} gap={4}>
                <Group gap={6} c={passed ? "dimmed" : undefined}>
                  <Icon
                    size={14}
                    role="img"
                    aria-label={t(passed ? "check.passed" : "check.warns")}
                  />
                  <Text size="sm">{t(`check.${topic}`)}</Text>
                </Group>
                <Warnings of={check} />
              </Stack>
            );
          })}
          {strict && checks.some((each) => each.warnings.length > 0) && (
            <Text size="sm" fw={600}>
              {t("check.strict")}
            </Text>
          )}
        </Stack>
      )}
    </Loaded>
  );
}
