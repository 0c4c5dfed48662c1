// Shows the console once the user is signed in, and asks again over it when the session ends.
import { Box, Button, Center, Modal, Paper, Stack, Text, Title } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useEffect, useLayoutEffect, useState } from "react";
import { setReauthenticator } from "@/api";
import { PreferenceButtons } from "@/app/Preferences";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Logo } from "@/ui/Logo";
import { notifyError } from "@/ui/notify";
import { SignInForm } from "./SignInForm";
import { fetchState, type SignInState, signOut } from "./server";
import { arrive, leaveForProvider, openProvider } from "./singleSignOn";
import { useT } from "./texts";

const arrival = arrive();

/** Above dialogs, menus and notifications. */
const DIALOG_Z_INDEX = 1000;

export function SignInGate({ children }: { children: ReactNode }) {
  const query = useQuery({
    queryKey: ["sign-in"],
    queryFn: fetchState,
    enabled: !arrival.leaving,
  });
  const state = query.data;
  if (!state) {
    return (
      <Center component="main" h="100dvh">
        <ErrorNotice error={query.error} onRetry={query.refetch} />
      </Center>
    );
  }
  if (!state.authentication) return children;
  if (!state.signedIn) {
    return <SignInPage state={state} onSignedIn={() => query.refetch({ throwOnError: true })} />;
  }
  return (
    <>
      {children}
      <Reauthentication state={state} />
    </>
  );
}

interface PageProps {
  state: SignInState;
  onSignedIn(): Promise<{ data?: SignInState }>;
}

function SignInPage({ state, onSignedIn }: PageProps) {
  const t = useT();
  useEffect(() => {
    document.title = `${t("title")} · Tagma`;
  }, [t]);
  return (
    <Center component="main" mih="100dvh" p="md" bg="var(--surface-sunken)">
      <Box pos="absolute" top={12} right={12}>
        <PreferenceButtons />
      </Box>
      <Stack w={360} maw="100%" mb="10dvh" gap="lg">
        <Center>
          <Logo />
        </Center>
        <Paper withBorder p="lg" bg="var(--surface)">
          <Title order={1} size="h2" mb="md">
            {t("title")}
          </Title>
          <SignInForm
            outcome={arrival.outcome}
            onProvider={state.oidc ? leaveForProvider : undefined}
            onSignedIn={async () => (await onSignedIn()).data?.signedIn ?? false}
          />
        </Paper>
        <Text size="xs" c="dimmed" ta="center">
          {t("forgot")}
        </Text>
      </Stack>
    </Center>
  );
}

/** The calls that failed wait here, and are sent again after the new sign-in. */
function Reauthentication({ state }: { state: SignInState }) {
  const t = useT();
  const [waiting, setWaiting] = useState<{ check(): Promise<boolean> }>();
  const { actor } = state;

  // A layout effect runs before the screens send their first calls.
  useLayoutEffect(() => {
    let pending: Promise<void> | undefined;
    async function isSignedIn(): Promise<boolean> {
      const now = await fetchState();
      if (!actor || !now.actor || now.actor === actor) return now.signedIn;
      // Another user must neither see this user's data nor finish their changes.
      location.reload();
      return await new Promise<never>(() => undefined);
    }
    async function signInAgain(): Promise<void> {
      if (await isSignedIn()) return;
      await new Promise<void>((resolve) => {
        async function check() {
          const done = await isSignedIn();
          if (done) resolve();
          return done;
        }
        setWaiting({ check });
      });
      setWaiting(undefined);
    }
    setReauthenticator(() => {
      pending ??= signInAgain().finally(() => {
        pending = undefined;
      });
      return pending;
    });
    return () => setReauthenticator(undefined);
  }, [actor]);

  return (
    <Modal
      opened={Boolean(waiting)}
      onClose={() => undefined}
      withCloseButton={false}
      title={t("again.title")}
      size={400}
      zIndex={DIALOG_Z_INDEX}
      overlayProps={{ backgroundOpacity: 0.35, blur: 4 }}
    >
      <Text c="dimmed" mb="md">
        {t("again.note")}
      </Text>
      <SignInForm
        // Only the name of a local user has no colon.
        user={actor.includes(":") ? "" : actor}
        onProvider={state.oidc ? openProvider : undefined}
        onSignedIn={async () => (await waiting?.check()) ?? true}
      />
      <Button variant="subtle" fullWidth mt="xs" onClick={() => signOut().catch(notifyError)}>
        {t("again.leave")}
      </Button>
    </Modal>
  );
}
