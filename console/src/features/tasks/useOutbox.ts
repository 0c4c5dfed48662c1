// Records outcomes at once, and sends them whenever the server can be reached.
import { useCallback, useEffect, useMemo, useRef, useState } from "react";
import { call, refresh } from "@/api";
import { TaskService } from "@/api/gen/tagma/delivery/v1/task_service_pb";
import { useSession } from "@/api/session";
import { flush, outboxOf, type Recorded } from "./outbox";

const RETRY_MS = 10_000;
/** A phone's connection can hang without failing. */
const TIMEOUT_MS = 15_000;

const complete = (recorded: Recorded) =>
  call(TaskService.method.completeTask, recorded, { signal: AbortSignal.timeout(TIMEOUT_MS) });

export function useOutbox() {
  const { actor } = useSession();
  const outbox = useMemo(() => outboxOf(localStorage, actor), [actor]);
  /** The tasks that have an outcome here, although the list may still call them open. */
  const [done, setDone] = useState(() => outbox.read().map(({ id }) => id));
  const [waiting, setWaiting] = useState(0);
  const [rejected, setRejected] = useState<(Recorded & { error: unknown })[]>([]);
  const sending = useRef(false);

  const send = useCallback(async () => {
    if (sending.current) return;
    sending.current = true;
    try {
      await flush(outbox, complete, (recorded, error) => {
        refresh();
        if (!error) return;
        setRejected((all) => [...all, { ...recorded, error }]);
        setDone((all) => all.filter((id) => id !== recorded.id));
      });
    } finally {
      sending.current = false;
      setWaiting(outbox.read().length);
    }
  }, [outbox]);

  useEffect(() => {
    void send();
    const timer = setInterval(send, RETRY_MS);
    window.addEventListener("online", send);
    return () => {
      clearInterval(timer);
      window.removeEventListener("online", send);
    };
  }, [send]);

  function record(recorded: Recorded) {
    outbox.add(recorded);
    setDone((all) => [...all, recorded.id]);
    setRejected((all) => all.filter(({ id }) => id !== recorded.id));
    void send();
  }
  return { done, waiting, rejected, record };
}
