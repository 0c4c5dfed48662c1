// What the signed-in user may do, and the form that changes their password.
import { Button, Group, Stack, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { call, problemOf } from "@/api";
import { AuthService, type WhoAmIResponse } from "@/api/gen/tagma/access/v1/access_service_pb";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Facts } from "@/ui/Facts";
import { notify } from "@/ui/notify";
import { Section } from "@/ui/Section";
import { RoleName, ScopeWords } from "./GrantSummary";
import { isValidPassword } from "./grant";
import { label } from "./labels";
import { NewPassword } from "./NewPassword";
import { useT } from "./texts";

export function Account({ caller }: { caller: WhoAmIResponse }) {
  const [t, f] = [useT(), useFormat()];
  const permissions = caller.permissions.map((name) => label(t, "permission", name));
  return (
    <Stack maw={720}>
      <Section title={t("account.title")}>
        <Facts
          items={[
            { label: t("account.user"), value: caller.actor },
            { label: t("role"), value: <RoleName grant={caller.grant} /> },
            { label: t("scope"), value: <ScopeWords grant={caller.grant} /> },
            { label: t("clearance"), value: label(t, "level", caller.clearance) },
            {
              label: t("permissions"),
              value: <span style={{ wordBreak: "keep-all" }}>{f.list(permissions)}</span>,
            },
          ]}
        />
      </Section>
      {caller.token?.user && (
        <Section title={t("password.title")} description={t("password.note")}>
          <PasswordForm user={caller.token.user} />
        </Section>
      )}
    </Stack>
  );
}

const EMPTY = { currentPassword: "", newPassword: "", repeated: "" };

function PasswordForm({ user }: { user: string }) {
  const t = useT();
  const [fields, setFields] = useState(EMPTY);
  const [checked, setChecked] = useState(false);
  const { currentPassword, newPassword, repeated } = fields;
  const change = useMutation({
    async mutationFn() {
      // Renews an expired session first, so that `unauthenticated` below means a wrong password.
      await call(AuthService.method.whoAmI, {});
      await call(AuthService.method.changePassword, { currentPassword, newPassword });
    },
    onSuccess() {
      notify(t("password.changed"));
      setFields(EMPTY);
      setChecked(false);
    },
  });
  const isWrong = problemOf(change.error).reason === "credentials_invalid";
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        setChecked(true);
        if (isValidPassword(newPassword) && newPassword === repeated) change.mutate();
      }}
    >
      <Stack gap="sm" maw={320}>
        {/* Tells password managers whose password this is. */}
        <input hidden readOnly autoComplete="username" value={user} />
        <TextInput
          label={t("password.current")}
          type="password"
          autoComplete="current-password"
          required
          withAsterisk={false}
          error={isWrong && t("password.wrong")}
          value={currentPassword}
          onChange={(event) => setFields({ ...fields, currentPassword: event.currentTarget.value })}
        />
        <NewPassword
          label={t("password.new")}
          value={newPassword}
          checked={checked}
          onChange={(value) => setFields({ ...fields, newPassword: value })}
        />
        <TextInput
          label={t("password.repeat")}
          type="password"
          autoComplete="new-password"
          error={checked && repeated !== newPassword && t("password.differs")}
          value={repeated}
          onChange={(event) => setFields({ ...fields, repeated: event.currentTarget.value })}
        />
        <ErrorNotice error={!isWrong && change.error} />
        <Group>
          <Button type="submit" loading={change.isPending}>
            {t("password.title")}
          </Button>
        </Group>
      </Stack>
    </form>
  );
}
