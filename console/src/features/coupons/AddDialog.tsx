// Adds codes to a pool, from a file or pasted.
import { Checkbox, FileInput, Select, Stack, Text, Textarea, TextInput } from "@mantine/core";
import { useMemo, useState } from "react";
import { write } from "@/api";
import { CouponService } from "@/api/gen/tagma/delivery/v1/coupon_service_pb";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { notify, notifyError } from "@/ui/notify";
import { decode, guessLayout, readRows } from "./codes";
import { useT } from "./texts";

const CODES_MAX = 100_000;
const CODES_SHOWN = 3;

export function AddDialog({ pool, onClose }: { pool: string; onClose(): void }) {
  const [t, f] = [useT(), useFormat()];
  const [loaded, setLoaded] = useState<{ file: File; text?: string }>();
  const [pasted, setPasted] = useState("");
  const [chosen, setChosen] = useState<{ column?: number; hasHeading?: boolean }>({});
  const [expires, setExpires] = useState("");
  const text = loaded ? (loaded.text ?? "") : pasted;
  const rows = useMemo(() => readRows(text), [text]);
  const { column, hasHeading } = { ...guessLayout(rows), ...chosen };
  const [first = []] = rows;
  const codes = rows.slice(hasHeading ? 1 : 0).flatMap((row) => row[column] || []);
  async function load(file: File | null) {
    setLoaded(file ? { file, text: decode(await file.arrayBuffer()) } : undefined);
    setChosen({});
  }
  async function submit() {
    const request = { pool, codes, expires };
    const { added, duplicates } = await write(CouponService.method.addCoupons, request);
    const ignored = duplicates > 0 ? ` ${t("add.duplicates", { count: duplicates })}` : "";
    notify(t("add.done", { count: added }) + ignored);
  }
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title={t("add")}
      confirmLabel={t("add.submit")}
      disabled={codes.length === 0 || codes.length > CODES_MAX}
      input={`${column} ${hasHeading} ${expires} ${text}`}
      onConfirm={submit}
    >
      <Stack>
        <FileInput
          clearable
          clearButtonProps={{ "aria-label": t("add.file.clear") }}
          label={t("add.file")}
          description={t("add.file.note")}
          placeholder={t("add.file.choose")}
          error={loaded && loaded.text === undefined && t("add.file.unreadable")}
          value={loaded?.file ?? null}
          onChange={(file) => load(file).catch(notifyError)}
        />
        {!loaded && (
          <Textarea
            rows={5}
            label={t("add.paste")}
            placeholder={t("add.paste.note")}
            spellCheck={false}
            value={pasted}
            onChange={({ target }) => {
              setPasted(target.value);
              setChosen({});
            }}
          />
        )}
        {first.length > 1 && (
          <Select
            label={t("add.column")}
            allowDeselect={false}
            data={first.map((cell, index) => ({ value: String(index), label: cell || "—" }))}
            value={String(column)}
            onChange={(index) => setChosen({ ...chosen, column: Number(index) })}
          />
        )}
        {rows.length > 0 && (
          <>
            <Checkbox
              label={t("add.header")}
              checked={hasHeading}
              onChange={({ target }) => setChosen({ ...chosen, hasHeading: target.checked })}
            />
            <Text role="status" c="dimmed" style={{ overflowWrap: "anywhere" }}>
              {codes.length > CODES_MAX
                ? t("add.tooMany", { limit: f.number(CODES_MAX) })
                : t("add.found", {
                    count: codes.length,
                    first: f.list(codes.slice(0, CODES_SHOWN)) || "—",
                  })}
            </Text>
          </>
        )}
        <TextInput
          type="date"
          label={t("lastDay")}
          description={t("lastDay.note")}
          value={expires}
          onChange={({ target }) => setExpires(target.value)}
        />
      </Stack>
    </ConfirmDialog>
  );
}
