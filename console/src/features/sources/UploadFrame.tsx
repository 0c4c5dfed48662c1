// The page around every step of an upload.
import { Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { paths } from "@/app/paths";
import { Page } from "@/ui/Page";
import { TimezoneNotice } from "../timezone/TimezoneNotice";
import { useT } from "./texts";

export function UploadFrame({ actions, children }: { actions?: ReactNode; children: ReactNode }) {
  const t = useT();
  const parent = { label: t("title"), to: paths.sources() };
  return (
    <Page title={t("upload")} parent={parent} actions={actions} readPoint={false}>
      <Stack>
        <TimezoneNotice withUpload />
        {children}
      </Stack>
    </Page>
  );
}
