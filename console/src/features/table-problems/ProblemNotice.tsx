// The warning about a problem of a table, with the buttons that undo its load or accept the data.
import { Button, Group } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { useRpc, write } from "@/api";
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import { IngestService, type Load } from "@/api/gen/tagma/ingest/v1/ingest_service_pb";
import { QualityService } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import { useSession } from "@/api/session";
import { useTableName } from "@/features/sources/tableName";
import { useMessageText } from "@/i18n/errors";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { notify } from "@/ui/notify";
import { causeRequest, undoableCause } from "./problems";
import { useT } from "./texts";
import { UndoLoadDialog } from "./UndoLoadDialog";

function ProblemActions({ detail }: { detail: Diagnostic }) {
  const t = useT();
  const { table = "", problem: id } = detail.arguments;
  const words = { table: useTableName()(table) };
  const listed = useRpc(IngestService.method.listLoads, causeRequest(detail));
  const cause = undoableCause(detail, listed.data?.loads);
  const [undoing, setUndoing] = useState<Load>();
  const settle = useMutation({
    async mutationFn() {
      await write(QualityService.method.settleProblem, { table, id });
      notify(t("settled", words));
    },
  });
  const isSettled = settle.isPending || settle.isSuccess;
  return (
    <>
      <Group role="group" aria-label={t("actions", words)} gap={6} my={4}>
        {detail.arguments.load && (
          <Button
            variant="default"
            size="compact-sm"
            disabled={isSettled || !cause}
            onClick={() => setUndoing(cause)}
          >
            {t("undo")}
          </Button>
        )}
        <Button
          variant="default"
          size="compact-sm"
          disabled={isSettled}
          onClick={() => settle.mutate()}
        >
          {t("settle")}
        </Button>
      </Group>
      <ErrorNotice error={settle.error ?? listed.error} />
      <UndoLoadDialog load={undoing} onClose={() => setUndoing(undefined)} />
    </>
  );
}

export default function ProblemNotice({ detail }: { detail: Diagnostic }) {
  const t = useT();
  const { can } = useSession();
  const tableName = useTableName();
  const messageText = useMessageText();
  const { table = "", reason = "", problem } = detail.arguments;
  return (
    <>
      {t("problem", { table: tableName(table), reason: messageText(reason, detail.nested.reason) })}
      {can("load") ? (
        <ProblemActions key={`${table} ${problem}`} detail={detail} />
      ) : (
        <div>{t("askEngineer")}</div>
      )}
    </>
  );
}
