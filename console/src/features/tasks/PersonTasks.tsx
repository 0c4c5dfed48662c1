// The open tasks about one person, each with its script and one tap for the outcome.
import { Button, Group, Stack, Text } from "@mantine/core";
import { useRpc, useWrite } from "@/api";
import { type Task, TaskService } from "@/api/gen/tagma/delivery/v1/task_service_pb";
import { useCommon } from "@/i18n";
import { copyText } from "@/ui/browser";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { notify, notifyError } from "@/ui/notify";
import { Section } from "@/ui/Section";
import { OUTCOMES, TaskBadge } from "./TaskView";
import { useT } from "./texts";

function OpenTask({ task }: { task: Task }) {
  const [t, common] = [useT(), useCommon()];
  const complete = useWrite(TaskService.method.completeTask);
  const copy = () => copyText(task.text).then(() => notify(common("copied")), notifyError);
  const record = (outcome: (typeof OUTCOMES)[number]) =>
    complete
      .mutateAsync({ id: task.id, outcome })
      .then(() => notify(t("recorded", { outcome: t(`outcome.${outcome}`) })), notifyError);
  return (
    <Stack gap="xs" data-task={task.id}>
      <Group justify="space-between">
        <Text fw={600}>{task.reason}</Text>
        <TaskBadge task={task} />
      </Group>
      {task.text && (
        <Group wrap="nowrap" align="baseline">
          <Text flex={1} style={{ whiteSpace: "pre-wrap", overflowWrap: "anywhere" }}>
            {task.text}
          </Text>
          <Button variant="subtle" onClick={copy}>
            {common("copy")}
          </Button>
        </Group>
      )}
      <Group gap="xs">
        {OUTCOMES.map((outcome) => (
          <Button
            key={outcome}
            variant="default"
            disabled={complete.isPending}
            onClick={() => record(outcome)}
          >
            {t(`outcome.${outcome}`)}
          </Button>
        ))}
      </Group>
    </Stack>
  );
}

export function PersonTasks({ oneid, title }: { oneid: bigint; title: string }) {
  const { data, error, refetch } = useRpc(TaskService.method.listTasks, { oneid });
  if (!data?.tasks.length) return <ErrorNotice error={error} onRetry={refetch} />;
  return (
    <Section title={title}>
      <Stack>
        {data.tasks.map((task) => (
          <OpenTask key={task.id} task={task} />
        ))}
      </Stack>
    </Section>
  );
}
