// The follow-up tasks of store staff, made for a phone.
import { Stack, Text } from "@mantine/core";
import { CircleCheck } from "lucide-react";
import { useEffect, useRef } from "react";
import { useRpc } from "@/api";
import { type Task, TaskService } from "@/api/gen/tagma/delivery/v1/task_service_pb";
import { useSession } from "@/api/session";
import { Link, useFragment } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { phoneText } from "@/features/person/search";
import { useErrorText } from "@/i18n/errors";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { PageTabs } from "@/ui/PageTabs";
import { Warnings } from "@/ui/Warnings";
import classes from "./Tasks.module.css";
import { TaskBadge, TaskView } from "./TaskView";
import { useT } from "./texts";
import { useOutbox } from "./useOutbox";

const TABS = ["open", "completed"] as const;

function TaskCard({ task }: { task: Task }) {
  const [t, { actor }] = [useT(), useSession()];
  const to = withFragment(paths.tasks(), {
    tab: task.outcome ? "completed" : undefined,
    task: task.id,
  });
  const notes = [
    task.phoneState === "opted_out" ? t("optedOut") : phoneText(task.phone) || t("noPhone"),
    task.assignee && task.assignee !== actor && t("assignee", { name: task.assignee }),
  ];
  return (
    <Link to={to} className={classes.card} data-task={task.id}>
      <Text fw={600}>{task.name || t("person", { oneid: task.oneid })}</Text>
      <TaskBadge task={task} />
      <Text className={classes.wide}>{task.reason}</Text>
      <Text size="xs" c="dimmed" className={classes.wide}>
        {notes.filter(Boolean).join(" · ")}
      </Text>
    </Link>
  );
}

export default function Screen() {
  const [t, errorText, outbox] = [useT(), useErrorText(), useOutbox()];
  const [tab, setTab] = useFragment("tab", "open");
  const [openId, setOpenId] = useFragment("task");
  const completed = tab === "completed";
  const query = useRpc(TaskService.method.listTasks, { completed }, { staleTime: 0 });
  const listed = query.data?.tasks ?? [];
  const tasks = listed.filter(({ id, outcome }) =>
    completed ? outcome : !outcome && !outbox.done.includes(id),
  );
  const task = tasks.find(({ id }) => id === openId);
  const hidden = Number(query.data?.total ?? 0) - listed.length;

  // The list and a task replace each other like two pages.
  const top = useRef<HTMLDivElement>(null);
  useEffect(() => {
    top.current?.parentElement?.scrollTo(0, 0);
  }, [task?.id]);

  const tabs = TABS.map((value) => ({
    value,
    label: <span className={classes.tab}>{t(`tab.${value}`)}</span>,
  }));
  return (
    <Page
      title={t("title")}
      readPoint={false}
      tabs={!task && <PageTabs value={completed ? tab : "open"} onChange={setTab} tabs={tabs} />}
    >
      <Stack ref={top} gap="xs" className={classes.page}>
        <Warnings
          of={{ warnings: outbox.waiting ? [t("waiting", { count: outbox.waiting })] : [] }}
        />
        {outbox.rejected.map(({ id, error }) => (
          <ErrorNotice key={id} error={t("rejected", { problem: errorText(error) })} />
        ))}
        {task ? (
          <TaskView
            key={task.id}
            task={task}
            onClose={() => setOpenId("")}
            onRecord={(outcome, note) => {
              outbox.record({ id: task.id, outcome, note });
              notify(t("recorded", { outcome: t(`outcome.${outcome}`) }));
              setOpenId("");
            }}
          />
        ) : (
          <Loaded query={query}>
            {() => (
              <>
                {tasks.map((each) => (
                  <TaskCard key={each.id} task={each} />
                ))}
                {hidden > 0 && <Text c="dimmed">{t("more", { count: hidden })}</Text>}
                {tasks.length === 0 && hidden <= 0 && !query.isPlaceholderData && (
                  <Empty
                    icon={CircleCheck}
                    title={t(completed ? "empty.completed" : "empty.open")}
                    description={!completed && t("empty.note")}
                  />
                )}
              </>
            )}
          </Loaded>
        )}
      </Stack>
    </Page>
  );
}
