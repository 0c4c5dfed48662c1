// Why a channel or connector cannot connect and, for an allow-list, what to ask the operator for.
import { Alert, Button, Code, Group, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { write } from "@/api";
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import { type Channel, ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { useSession } from "@/api/session";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { copyText } from "@/ui/browser";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { notify, notifyError } from "@/ui/notify";
import { operatorRequest } from "./operatorRequest";
import { useT } from "./texts";

interface Props {
  title: string;
  problem: string;
  detail?: Diagnostic;
  color?: string;
  /** Buttons. */
  children?: ReactNode;
}

export function ConnectionProblem({ title, problem, detail, color = "red", children }: Props) {
  const [t, messageText, request] = [useT(), useMessageText(), operatorRequest(detail)];
  const copy = () =>
    copyText(t("operator.message", { ...request })).then(
      () => notify(t("operator.copied")),
      notifyError,
    );
  return (
    <Alert color={color} title={title}>
      <Stack gap="xs" align="flex-start">
        <Text style={{ overflowWrap: "anywhere" }}>
          {request ? t("operator.ask", { value: request.value }) : messageText(problem, detail)}
        </Text>
        {request && (
          <Code style={{ overflowWrap: "anywhere" }}>{`${request.flag}=${request.value}`}</Code>
        )}
        {(request || children) && (
          <Group gap="xs">
            {request && (
              <Button variant="default" size="xs" onClick={copy}>
                {t("operator.copy")}
              </Button>
            )}
            {children}
          </Group>
        )}
      </Stack>
    </Alert>
  );
}

/** Nothing, unless the channel's last test failed. */
export function FailedTestNotice({ channel }: { channel: Channel | undefined }) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const test = useMutation({
    mutationFn: (name: string) => write(ChannelService.method.testChannel, { name }),
  });
  if (!channel?.failedTest) return null;
  const { testedUnixUs, problem, problemDetail } = channel.failedTest;
  return (
    <ConnectionProblem
      title={t("test.last", {
        title: inOneLanguage(channel.title) || channel.name,
        time: f.ago(testedUnixUs),
      })}
      problem={problem || t("test.askAdmin")}
      detail={problemDetail}
    >
      {can("manage_channels") && (
        <>
          <Button
            variant="default"
            size="xs"
            loading={test.isPending}
            onClick={() => test.mutate(channel.name)}
          >
            {t("test.again")}
          </Button>
          <ErrorNotice error={test.error} />
        </>
      )}
    </ConnectionProblem>
  );
}
