// Signs an employee in through WeCom, which needs no input, and again when the session ends.
import { Button, Center } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useEffect, useLayoutEffect } from "react";
import { setReauthenticator } from "@/api";
import { fetchState } from "@/features/sign-in/server";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { isInWecom, Notice } from "./Notice";
import { useT } from "./texts";

const OUTCOMES = ["ok", "off", "no_user", "rejected", "unavailable"] as const;

/** After a sign-in, only the user starts another one, so that a failure cannot loop. */
const outcome = OUTCOMES.find((one) => one === new URLSearchParams(location.search).get("outcome"));

function signIn(): Promise<never> {
  location.replace("/auth/wecom/start");
  return new Promise(() => undefined);
}

export default function WecomGate({ children }: { children: ReactNode }) {
  const t = useT();
  const query = useQuery({ queryKey: ["sign-in"], queryFn: fetchState });
  const isSignedOut = query.data?.signedIn === false;
  useLayoutEffect(() => {
    setReauthenticator(signIn);
    return () => setReauthenticator(undefined);
  }, []);
  useEffect(() => {
    document.title = t("title");
    if (isSignedOut && !outcome && isInWecom()) void signIn();
  }, [isSignedOut, t]);
  if (query.data?.signedIn) return children;
  return (
    <Center component="main" h="100vh" p="md">
      <ErrorNotice error={query.error} onRetry={query.refetch} />
      {isSignedOut && !isInWecom() && <Notice title={t("outside")} />}
      {isSignedOut && isInWecom() && outcome && (
        <Notice
          title={t(`outcome.${outcome}`)}
          action={
            <Button variant="default" onClick={signIn}>
              {t("retry")}
            </Button>
          }
        />
      )}
    </Center>
  );
}
