// Checks the hash chains of the whole audit log.
import { Button, List, Modal, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { ShieldCheck } from "lucide-react";
import { call } from "@/api";
import { AuditService } from "@/api/gen/tagma/access/v1/audit_service_pb";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { useT } from "./texts";

export function VerifyButton() {
  const t = useT();
  const verify = useMutation({ mutationFn: () => call(AuditService.method.verifyAuditLog, {}) });
  const { data, error } = verify;
  return (
    <>
      <Button
        variant="default"
        leftSection={<ShieldCheck size={16} />}
        loading={verify.isPending}
        onClick={() => verify.mutate()}
      >
        {t("audit.verify")}
      </Button>
      <Modal opened={Boolean(data || error)} onClose={verify.reset} title={t("audit.verify")}>
        <ErrorNotice error={error} onRetry={() => verify.mutate()} />
        {data?.problemCount === 0n && <Text>{t("audit.intact", { count: data.records })}</Text>}
        {data && data.problemCount > 0n && (
          <>
            <ErrorNotice error={t("audit.problems", { count: data.problemCount })} />
            <List mt="sm" spacing="xs" style={{ overflowWrap: "anywhere" }}>
              {data.problems.map(({ object, description }) => (
                <List.Item key={`${object} ${description}`}>
                  {object}: {description}
                </List.Item>
              ))}
            </List>
          </>
        )}
      </Modal>
    </>
  );
}
