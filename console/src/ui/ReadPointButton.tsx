// Shows the time of the snapshot that the screen reads, and moves to the newest one.
import { Button, Tooltip } from "@mantine/core";
import { RefreshCw } from "lucide-react";
import { refresh, useLoad, useReadPoint } from "@/api";
import { useFormat } from "@/i18n/format";
import { useT } from "./texts";
import { zoneOffset } from "./zoneLabel";

export function ReadPointButton() {
  const [t, f, point] = [useT(), useFormat(), useReadPoint()];
  // Fixes a read point on screens that do not need one themselves.
  useLoad(["read point"], async ({ at }) => at);
  if (!point) return null;
  return (
    <Tooltip label={t("readPoint.hint", { zone: f.zone, index: point.logIndex })}>
      <Button
        variant="subtle"
        color="gray"
        size="xs"
        rightSection={<RefreshCw size={14} />}
        onClick={() => refresh()}
      >
        {t("readPoint", { time: `${f.time(point.asOfUnixUs)} ${zoneOffset(f.zone)}` })}
      </Button>
    </Tooltip>
  );
}
