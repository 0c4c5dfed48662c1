// Follows the demo's background steps, and reloads the screen's data after each.
import { useQuery } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import { refresh } from "@/api/readPoint";
import { type DemoStep, readState } from "@/features/sign-in/server";
import { DemoBanner, isPending } from "./DemoBanner";
import { useT } from "./texts";

const POLL_MS = 2000;

export default function DemoProgress({ initial }: { initial: DemoStep[] }) {
  const t = useT();
  // A page that is opened after a complete installation has nothing to report.
  const [hidden, setHidden] = useState(initial.every(({ state }) => state === "done"));
  const { data: steps } = useQuery({
    queryKey: ["demo-steps"],
    queryFn: async () => (await readState()).demoSteps ?? [],
    initialData: initial,
    refetchInterval: ({ state }) => (state.data?.some(isPending) ? POLL_MS : false),
  });
  const pending = steps.filter(isPending).length;
  const shownPending = useRef(pending);
  useEffect(() => {
    if (shownPending.current === pending) return;
    shownPending.current = pending;
    refresh();
  }, [pending]);
  if (hidden || steps.length === 0) return null;
  return <DemoBanner steps={steps} t={t} onDismiss={() => setHidden(true)} />;
}
