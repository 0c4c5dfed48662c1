// Whom to contact. The whole number is requested only by a tap, and is kept nowhere.
import { Button, Group, Stack, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Phone, PhoneOff } from "lucide-react";
import { call } from "@/api";
import { type Task, TaskService } from "@/api/gen/tagma/delivery/v1/task_service_pb";
import { phoneText } from "@/features/person/search";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Section } from "@/ui/Section";
import classes from "./Tasks.module.css";
import { useT } from "./texts";

const OBSTACLES = ["not_stored", "opted_out", "not_assignee"] as const;

export function Contact({ task }: { task: Task }) {
  const t = useT();
  const reveal = useMutation({
    mutationFn: () => call(TaskService.method.revealTaskPhone, { id: task.id }),
    gcTime: 0,
  });
  const isAvailable = task.phoneState === "available";
  const whole = isAvailable ? reveal.data?.phone : undefined;
  const obstacle = OBSTACLES.find((each) => each === task.phoneState);
  return (
    <Section>
      <Stack gap="xs">
        <Group justify="space-between" align="baseline" gap="xs">
          <Title order={2} style={{ overflowWrap: "anywhere" }}>
            {task.name || t("person", { oneid: task.oneid })}
          </Title>
          <Text className={classes.phone} role="status">
            {phoneText(whole ?? task.phone)}
          </Text>
        </Group>
        <Text style={{ overflowWrap: "anywhere" }}>{task.reason}</Text>
        {whole && (
          <Button
            component="a"
            href={`tel:${whole}`}
            leftSection={<Phone size={16} />}
            // It replaces the button that had the focus.
            ref={(link: HTMLAnchorElement | null) => {
              if (document.activeElement === document.body) link?.focus();
            }}
          >
            {t("call")}
          </Button>
        )}
        {isAvailable && !whole && (
          <Button
            leftSection={<Phone size={16} />}
            loading={reveal.isPending}
            onClick={() => reveal.mutate()}
          >
            {t("reveal")}
          </Button>
        )}
        {isAvailable && (
          <Text size="xs" c="dimmed" ta="center">
            {t("reveal.note")}
          </Text>
        )}
        {reveal.error && <ErrorNotice error={reveal.error} />}
        {obstacle && (
          <div className={classes.obstacle}>
            <PhoneOff size={16} />
            {t(`phone.${obstacle}`)}
          </div>
        )}
      </Stack>
    </Section>
  );
}
