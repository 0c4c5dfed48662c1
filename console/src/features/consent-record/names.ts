// The time, origin and account of a statement, as users read them.
import type { ConsentStatement } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { useColumnTitle } from "@/features/consent-columns/columns";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { accountNumber } from "./statements";
import { useT } from "./texts";

export interface ChannelTitle {
  channel: string;
  title: string;
}

export function useStatementNames(
  history: readonly ConsentStatement[],
  channels: readonly ChannelTitle[],
) {
  const t = useT();
  const f = useFormat();
  const columnTitle = useColumnTitle();
  return {
    time: ({ recordedUnixUs }: ConsentStatement) =>
      recordedUnixUs === undefined ? t("time.unknown") : f.time(recordedUnixUs),
    /** The channel or column. Empty if the user may not see the column. */
    origin({ channel, column: path }: ConsentStatement) {
      const [table, column] = path.split(".");
      if (table && column) return columnTitle({ table, column });
      return inOneLanguage(channels.find((one) => one.channel === channel)?.title ?? "") || channel;
    },
    account: (statement: ConsentStatement) =>
      t(statement.channel ? "account.channel" : "account.column", {
        number: accountNumber(history, statement),
      }),
  };
}
