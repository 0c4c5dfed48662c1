// Exports the members of an audience to Excel or CSV, once its tags are refreshed.

import {
  Button,
  Checkbox,
  Group,
  Input,
  Modal,
  SegmentedControl,
  Stack,
  Text,
} from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Download } from "lucide-react";
import { useState } from "react";
import { download } from "@/api/download";
import { ExportService, FileFormat } from "@/api/gen/tagma/export/v1/export_service_pb";
import { expressionOf } from "@/api/people";
import { readAtAfterRefresh } from "@/api/readPoint";
import { useSession } from "@/api/session";
import type { Purpose } from "@/features/deliveries/spec";
import { PurposeInput } from "@/features/delivery-form/PurposeInput";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { notify } from "@/ui/notify";
import { useFocusRestore } from "@/ui/useFocusRestore";
import { AudienceWarnings } from "./AudienceWarnings";
import { ColumnPicker, useColumnChoice } from "./ColumnPicker";
import { headersOf } from "./columns";
import type { Audience } from "./queries";
import { useT } from "./texts";

const EXCEL_ROWS_MAX = 1_048_575n;

/** Without an audience, which is still loading, the button is disabled. */
export function ExportButton({ audience, variant }: { audience?: Audience; variant?: "default" }) {
  const common = useCommon();
  const { can } = useSession();
  const [opened, setOpened] = useState(false);
  if (!can("list_members") || !can("export")) return null;
  return (
    <>
      <Button
        variant={variant}
        leftSection={<Download size={16} />}
        disabled={!audience?.count}
        onClick={() => setOpened(true)}
      >
        {common("export")}
      </Button>
      {opened && audience && <ExportDialog audience={audience} onClose={() => setOpened(false)} />}
    </>
  );
}

function ExportDialog({ audience, onClose }: { audience: Audience; onClose(): void }) {
  const t = useT();
  const common = useCommon();
  const f = useFormat();
  const { can } = useSession();
  const choice = useColumnChoice(audience);
  const fitsExcel = audience.count <= EXCEL_ROWS_MAX;
  const [format, setFormat] = useState(fitsExcel ? "xlsx" : "csv");
  const [purpose, setPurpose] = useState<Purpose>();
  const [recipient, setRecipient] = useState<"thirdParty" | "internal">();
  const { tags, identifiers } = choice.columns;
  const usage = {
    purpose,
    thirdParty: recipient === "thirdParty",
    internal: recipient === "internal",
  };

  const [cancellation] = useState(() => new AbortController());
  useFocusRestore(true);

  function cancel() {
    cancellation.abort();
    onClose();
  }
  const exporting = useMutation({
    async mutationFn() {
      const at = await readAtAfterRefresh([...audience.tags, ...tags], cancellation.signal);
      await download(
        ExportService.method.exportMembers,
        {
          members: {
            expression: expressionOf({ tree: audience.tree }),
            at,
            with: tags,
            identifiers,
            ...usage,
          },
          file: {
            format: format === "xlsx" ? FileFormat.XLSX : FileFormat.CSV,
            name: `${audience.title} ${f.date(at.asOfUnixUs)}`,
            headers: headersOf(choice.tags, f.name),
          },
        },
        { signal: cancellation.signal },
      );
    },
    onSuccess() {
      notify(t("export.started"));
      onClose();
    },
  });

  return (
    <Modal opened onClose={cancel} size={520} title={t("export.title", { title: audience.title })}>
      <Stack gap="sm">
        <Input.Wrapper label={t("export.format")} labelElement="div">
          {fitsExcel ? (
            <SegmentedControl
              display="flex"
              w={200}
              aria-label={t("export.format")}
              value={format}
              onChange={setFormat}
              data={[
                { value: "xlsx", label: t("export.xlsx") },
                { value: "csv", label: t("export.csv") },
              ]}
            />
          ) : (
            <Text c="dimmed">{t("export.tooManyForExcel", { count: EXCEL_ROWS_MAX })}</Text>
          )}
        </Input.Wrapper>
        <PurposeInput of="export" value={purpose} onChange={setPurpose} />
        {(["thirdParty", "internal"] as const).map((one) => (
          <Checkbox
            key={one}
            label={t(`export.${one}`)}
            checked={recipient === one}
            onChange={({ target }) => setRecipient(target.checked ? one : undefined)}
          />
        ))}
        <ColumnPicker choice={choice} />
        <AudienceWarnings
          people={{ tree: audience.tree }}
          exported={{ ...usage, with: tags, identifiers }}
        />
        {!can("reveal") && choice.columns.identifiers.length > 0 && (
          <Text size="xs" c="dimmed">
            {t("export.masked")}
          </Text>
        )}
        {exporting.error && <ErrorNotice error={exporting.error} />}
        <Group gap="xs" mt="xs">
          <Text c="dimmed" mr="auto" role="status">
            {exporting.isPending && t("export.preparing")}
          </Text>
          <Button variant="default" onClick={cancel}>
            {common("cancel")}
          </Button>
          <Button
            data-autofocus
            loading={exporting.isPending || !choice.ready}
            onClick={() => exporting.mutate()}
          >
            {common("export")}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
