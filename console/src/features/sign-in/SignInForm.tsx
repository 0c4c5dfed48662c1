// The user name and password, and the button for single sign-on.
import { Button, Divider, Stack, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useEffect, useEffectEvent, useState } from "react";
import { problemOf } from "@/api";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { signIn } from "./server";
import { type Outcome, onOutcome } from "./singleSignOn";
import { type T, useT } from "./texts";

interface Props {
  user?: string;
  /** How an earlier single sign-on ended. */
  outcome?: Outcome;
  /** Absent without single sign-on. */
  onProvider?(): void;
  /** Resolves to whether the server now recognizes the browser. */
  onSignedIn(): Promise<boolean>;
}

// Escape in this form must not close a dialog below it, which may hold a draft.
const KEEP_DIALOGS = { "data-mantine-stop-propagation": true };

function explained(t: T, error: unknown): unknown {
  const { reason, detail } = problemOf(error);
  if (reason === "credentials_invalid") return t("error.wrong");
  if (reason === "token_revoked") return t("error.disabled");
  if (reason !== "login_throttled") return error;
  return t("error.throttled", { count: Math.ceil(Number(detail?.retryAfterMs ?? 0) / 1000) });
}

export function SignInForm({ user: known = "", outcome: earlier, onProvider, onSignedIn }: Props) {
  const t = useT();
  const [user, setUser] = useState(known);
  const [password, setPassword] = useState("");
  const [outcome, setOutcome] = useState(earlier);
  const attempt = useMutation({
    async mutationFn(withPassword: boolean) {
      setOutcome(undefined);
      if (withPassword) await signIn(user.trim(), password);
      if (!(await onSignedIn())) throw new Error(t("error.cookies"));
    },
  });
  const finished = useEffectEvent((result: Outcome | undefined) => {
    if (result === "ok") attempt.mutate(false);
    else setOutcome(result);
  });
  useEffect(() => onOutcome((result) => finished(result)), []);

  const failure = outcome && outcome !== "ok" ? t(`outcome.${outcome}`) : undefined;
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        attempt.mutate(true);
      }}
    >
      <Stack gap="sm">
        {onProvider && (
          <>
            <Button variant="default" onClick={onProvider} {...KEEP_DIALOGS}>
              {t("provider")}
            </Button>
            <Divider label={t("or")} />
          </>
        )}
        <TextInput
          label={t("user")}
          name="username"
          autoComplete="username"
          autoCapitalize="none"
          spellCheck={false}
          required
          withAsterisk={false}
          autoFocus={!known}
          value={user}
          onChange={(event) => setUser(event.currentTarget.value)}
          {...KEEP_DIALOGS}
        />
        <TextInput
          label={t("password")}
          type="password"
          name="password"
          autoComplete="current-password"
          required
          withAsterisk={false}
          data-autofocus={known ? true : undefined}
          value={password}
          onChange={(event) => setPassword(event.currentTarget.value)}
          {...KEEP_DIALOGS}
        />
        <ErrorNotice error={failure ?? (attempt.error && explained(t, attempt.error))} />
        <Button type="submit" mt={4} loading={attempt.isPending} {...KEEP_DIALOGS}>
          {t("submit")}
        </Button>
      </Stack>
    </form>
  );
}
