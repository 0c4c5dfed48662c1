// Separates people who have several member numbers, by making that identifier type unique.
import { Button, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { refresh, write } from "@/api";
import { useIdentifierTypes } from "@/api/catalog";
import { IdentityService } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import { useSession } from "@/api/session";
import { notify, notifyError } from "@/ui/notify";
import { PlanDialog } from "@/ui/PlanDialog";
import { useT } from "./texts";

/** Returns the number of people who were split. Each call waits on the server for a moment. */
async function reresolve(): Promise<bigint> {
  let job = await write(IdentityService.method.reresolve, {});
  while (job.finishedLogIndex === 0n) {
    job = await write(IdentityService.method.reresolve, { begunLogIndex: job.begunLogIndex });
  }
  refresh(job.finishedLogIndex);
  return job.peopleSplit;
}

export function SeparateMembers({ type }: { type: string }) {
  const [t, { can }] = [useT(), useSession()];
  const text = useIdentifierTypes().data?.types.find(({ name }) => name === type)?.uniqueDocuments;
  const [planned, setPlanned] = useState<string>();
  const separate = useMutation({
    mutationFn: reresolve,
    onSuccess: (people) => notify(t("separate.done", { people })),
    onError: notifyError,
  });
  const isOffered = Boolean(text) && can("define") && can("edit_identity");
  return (
    <>
      {(isOffered || separate.isPending) && (
        <Button variant="default" loading={separate.isPending} onClick={() => setPlanned(text)}>
          {t("separate.confirm")}
        </Button>
      )}
      <PlanDialog
        request={planned ? { files: [{ name: `${type}.yaml`, text: planned }] } : undefined}
        title={t("separate.title", { type })}
        confirmLabel={t("separate.confirm")}
        onClose={() => setPlanned(undefined)}
        onApplied={() => {
          setPlanned(undefined);
          separate.mutate();
        }}
      >
        <Text>{t("separate.hint", { type })}</Text>
      </PlanDialog>
    </>
  );
}
