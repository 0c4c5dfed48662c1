// Submits a change for approval, in the place where publishing it was denied.

import type { MessageInitShape } from "@bufbuild/protobuf";
import { Alert, Button, Stack, Textarea } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { write } from "@/api";
import {
  PolicyService,
  type SaveChangeRequestSchema,
} from "@/api/gen/tagma/catalog/v1/policy_service_pb";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { useT } from "./texts";

type Input = MessageInitShape<typeof SaveChangeRequestSchema>;

/** A function is called on submitting, for a form that can still be edited. */
export type Proposal = Input | (() => Promise<Input>);

export default function RequestApproval({
  rules,
  proposal,
}: {
  rules: string;
  proposal: Proposal;
}) {
  const t = useT();
  const [title, setTitle] = useState("");
  const submit = useMutation({
    async mutationFn() {
      const input = typeof proposal === "function" ? await proposal() : proposal;
      const { change } = await write(PolicyService.method.saveChange, { ...input, title });
      go(paths.change(change?.id ?? ""));
    },
  });
  return (
    <Alert color="yellow" title={t("needed")}>
      <Stack gap="xs">
        {t("rules", { rules })}
        <Textarea
          label={t("reason")}
          autoFocus
          maxLength={200}
          value={title}
          onChange={({ target }) => setTitle(target.value)}
        />
        <ErrorNotice error={submit.error} />
        <Button
          ml="auto"
          disabled={!title.trim()}
          loading={submit.isPending}
          onClick={() => submit.mutate()}
        >
          {t("action.submit")}
        </Button>
      </Stack>
    </Alert>
  );
}
