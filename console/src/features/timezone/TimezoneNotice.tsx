// On a server without tables: shows the time zone, proposes the browser's, and changes it.
import { Alert, Anchor, Button, Group, Select, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Clock } from "lucide-react";
import { useMemo, useState } from "react";
import { call, queryClient, useRpc, write } from "@/api";
import { ClusterService, type StatusResponse } from "@/api/gen/tagma/cluster/v1/cluster_service_pb";
import { type Session, useSession } from "@/api/session";
import { useCommon, useLanguage } from "@/i18n";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { zoneLabel } from "@/ui/zoneLabel";
import { useT } from "./texts";

/** The feature level from which the zone can be set. */
const LEVEL = 6;

const browserZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;
const isOpen = (status: StatusResponse) =>
  status.timezoneChangeable && status.featureLevel >= LEVEL;

/** The browser's zone, if the server has only its default. */
function proposedZone(status: StatusResponse): string | undefined {
  const isDefault = isOpen(status) && !status.timezoneChosen && status.timezone === "UTC";
  return isDefault && /^(?!Etc\/(UTC|Unknown)).+\//.test(browserZone()) ? browserZone() : undefined;
}

async function setZone(timezone: string): Promise<void> {
  await write(ClusterService.method.setTimezone, { timezone });
  queryClient.setQueryData<Session>(["session"], (session) => session && { ...session, timezone });
}

/** Sets the zone that `<TimezoneNotice withUpload />` announces. Call it before creating a table. */
export async function acceptProposedZone(): Promise<void> {
  const session = queryClient.getQueryData<Session>(["session"]);
  if (!session?.timezoneChangeable || !session.can("operate")) return;
  const zone = proposedZone(await call(ClusterService.method.status, {}));
  if (zone) await setZone(zone);
}

interface PickerProps {
  initial: string;
  pending: boolean;
  onSet(zone: string): void;
  onCancel(): void;
}

function ZonePicker({ initial, pending, onSet, onCancel }: PickerProps) {
  const [t, common, language] = [useT(), useCommon(), useLanguage()];
  const [zone, setChosen] = useState(initial);
  const data = useMemo(() => {
    const zones = new Set([initial, "UTC", ...Intl.supportedValuesOf("timeZone")]);
    return [...zones].map((value) => {
      const label = zoneLabel(language, value);
      return { value, label: label === value ? label : `${value} · ${label}` };
    });
  }, [initial, language]);
  return (
    <Group gap="xs">
      <Select
        w={400}
        maw="100%"
        aria-label={t("zone")}
        searchable
        autoFocus
        openOnFocus={false}
        allowDeselect={false}
        data={data}
        value={zone}
        onFocus={({ target }) => target.select()}
        onChange={(next) => setChosen(next ?? zone)}
      />
      <Button loading={pending} onClick={() => onSet(zone)}>
        {t("set")}
      </Button>
      <Button variant="default" onClick={onCancel}>
        {common("cancel")}
      </Button>
    </Group>
  );
}

/** `withUpload`: the screen calls `acceptProposedZone`, so the proposal needs no click. */
export function TimezoneNotice({ withUpload }: { withUpload?: boolean }) {
  const [t, language, { can, timezoneChangeable }] = [useT(), useLanguage(), useSession()];
  const status = useRpc(ClusterService.method.status, {}).data;
  const [picking, setPicking] = useState(false);
  const change = useMutation({ mutationFn: setZone, onSuccess: () => setPicking(false) });
  if (!status || !isOpen(status)) return null;
  const [proposed, isAdmin] = [proposedZone(status), can("operate")];
  const zone = zoneLabel(language, proposed ?? status.timezone);
  const picker = picking && (
    <ZonePicker
      initial={proposed ?? status.timezone}
      pending={change.isPending}
      onSet={change.mutate}
      onCancel={() => setPicking(false)}
    />
  );
  if (!proposed) {
    return (
      <Stack gap="xs">
        <Group gap={6} c="dimmed">
          <Clock size={14} />
          {t("current", { zone })}
          {isAdmin && !picking && (
            <Anchor component="button" onClick={() => setPicking(true)}>
              {t("change")}
            </Anchor>
          )}
        </Group>
        {picker}
        <ErrorNotice error={change.error} />
      </Stack>
    );
  }
  const isAutomatic = withUpload && isAdmin && timezoneChangeable;
  return (
    <Alert
      role="status"
      color={isAutomatic ? undefined : "yellow"}
      icon={<Clock size={16} />}
      title={isAutomatic ? t("auto.title", { zone }) : t("title")}
    >
      <Stack gap="xs">
        <Text>{isAutomatic ? t("auto.why") : t("why", { zone })}</Text>
        {!isAdmin && <Text>{t("askAdmin")}</Text>}
        {isAdmin && !picking && (
          <Group gap="xs">
            {!isAutomatic && (
              <Button loading={change.isPending} onClick={() => change.mutate(proposed)}>
                {t("use", { zone })}
              </Button>
            )}
            <Button variant="default" onClick={() => setPicking(true)}>
              {t("other")}
            </Button>
          </Group>
        )}
        {picker}
        <ErrorNotice error={change.error} />
      </Stack>
    </Alert>
  );
}
