// Creates a user, or changes what a user may do and see.
import { TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { problemOf, queryClient, write } from "@/api";
import { AccessService, type User } from "@/api/gen/tagma/access/v1/access_service_pb";
import { useSession } from "@/api/session";
import { useCommon } from "@/i18n";
import { useWarningTexts } from "@/i18n/errors";
import { notify } from "@/ui/notify";
import { FormPanel } from "./FormPanel";
import { GrantFields, useGrantDraft } from "./GrantFields";
import { isValidName, isValidPassword } from "./grant";
import { NameInput } from "./NameInput";
import { NewPassword } from "./NewPassword";
import { useT } from "./texts";

export function UserPanel({ user, onClose }: { user?: User; onClose(): void }) {
  const [t, common] = [useT(), useCommon()];
  const warningTexts = useWarningTexts();
  const { actor } = useSession();
  const [name, setName] = useState(user?.name ?? "");
  const [password, setPassword] = useState("");
  const [wecomUserId, setWecomUserId] = useState(user?.wecomUserId ?? "");
  const [checked, setChecked] = useState(false);
  const draft = useGrantDraft(user?.grant, "marketer");
  const save = useMutation({
    async mutationFn() {
      const { role, permit, deny, clearance } = draft.rights;
      const scope = await draft.scope();
      if (!user) {
        const grant = { role, permit, deny, clearance, scope };
        return await write(AccessService.method.createUser, { name, password, grant, wecomUserId });
      }
      const updated = await write(AccessService.method.updateUser, {
        name,
        role,
        permit: { names: permit },
        deny: { names: deny },
        clearance,
        scope: scope === user.grant?.scope ? undefined : scope,
        wecomUserId,
      });
      if (name === actor) await queryClient.invalidateQueries({ queryKey: ["session"] });
      return updated;
    },
    onSuccess(response) {
      notify(t("users.saved", { name }));
      for (const warning of warningTexts(response)) notify(warning);
      onClose();
    },
  });
  function submit() {
    setChecked(true);
    if (user || (isValidName(name) && isValidPassword(password))) save.mutate();
  }
  const exists = problemOf(save.error).kind === "already_exists" && !wecomUserId;
  return (
    <FormPanel
      title={user ? t("users.edit", { name }) : t("users.new")}
      submitLabel={common(user ? "save" : "create")}
      pending={save.isPending}
      error={!exists && save.error}
      onSubmit={submit}
      onClose={onClose}
    >
      {!user && (
        <>
          <NameInput
            label={t("users.name")}
            value={name}
            checked={checked}
            error={exists ? t("users.exists") : undefined}
            onChange={(next) => {
              setName(next);
              if (exists) save.reset();
            }}
          />
          <NewPassword
            label={t("users.password")}
            value={password}
            checked={checked}
            onChange={setPassword}
          />
        </>
      )}
      <GrantFields draft={draft} />
      {(draft.rights.role === "staff" || user?.wecomUserId) && (
        <TextInput
          label={t("users.wecom")}
          description={t("users.wecomNote")}
          value={wecomUserId}
          onChange={({ target }) => setWecomUserId(target.value.trim())}
        />
      )}
    </FormPanel>
  );
}
