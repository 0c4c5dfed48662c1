// Erases people: choose them, check their identifiers, and confirm.
import {
  Button,
  Checkbox,
  Group,
  Modal,
  Radio,
  SegmentedControl,
  Select,
  Stack,
  Textarea,
  TextInput,
} from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { useLists } from "@/api/catalog";
import {
  type PreviewErasureResponse,
  PrivacyService,
} from "@/api/gen/tagma/privacy/v1/privacy_service_pb";
import { refresh } from "@/api/readPoint";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { ErasurePreview } from "./ErasurePreview";
import { useIdentifierType } from "./PersonDialogs";
import { useT } from "./texts";

const MODES = ["older_rows", "permanent", "none"] as const;

interface Target {
  people: string[];
  list?: string;
}

/** With `oneid`, it begins with the review of that person. */
export function EraseDialog({ oneid, onClose }: { oneid?: bigint; onClose(): void }) {
  const t = useT();
  const [chosen, setChosen] = useState<Target>();
  const target = oneid === undefined ? chosen : { people: [`oneid:${oneid}`] };
  const back = oneid === undefined ? () => setChosen(undefined) : undefined;
  return (
    <Modal opened onClose={onClose} title={t("erase")} size="lg">
      {oneid === undefined && (
        // Stays mounted, so that Back finds what was typed.
        <div hidden={target !== undefined}>
          <TargetForm onChoose={setChosen} />
        </div>
      )}
      {target && <Review target={target} onBack={back} onClose={onClose} />}
    </Modal>
  );
}

function TargetForm({ onChoose }: { onChoose(target: Target): void }) {
  const [t, lists] = [useT(), useLists().data?.lists ?? []];
  const [type, typeSelect] = useIdentifierType(true);
  const [source, setSource] = useState("identifiers");
  const [text, setText] = useState("");
  const [list, setList] = useState<string | null>(null);
  const values = text.split("\n").flatMap((line) => line.trim() || []);
  const people = values.map((value) => `${type}:${value}`);
  const isList = source === "list";
  return (
    <Stack>
      <SegmentedControl
        aria-label={t("erase.source")}
        value={source}
        onChange={setSource}
        data={[
          { value: "identifiers", label: t("erase.byIdentifier") },
          { value: "list", label: t("erase.byList") },
        ]}
      />
      {isList ? (
        <Select
          searchable
          label={t("erase.list")}
          data={lists.map(({ name }) => name)}
          value={list}
          onChange={setList}
        />
      ) : (
        <>
          {typeSelect}
          <Textarea
            label={t("erase.values")}
            rows={6}
            value={text}
            onChange={(event) => setText(event.currentTarget.value)}
          />
        </>
      )}
      <Group justify="flex-end">
        <Button
          disabled={isList ? !list : people.length === 0}
          onClick={() => onChoose(isList ? { people: [], list: list ?? "" } : { people })}
        >
          {t("erase.preview")}
        </Button>
      </Group>
    </Stack>
  );
}

interface ReviewProps {
  target: Target;
  onBack?(): void;
  onClose(): void;
}

function Review({ target, onBack, onClose }: ReviewProps) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const [suppression, setSuppression] = useState<string>("older_rows");
  const [blocks, setBlocks] = useState(false);
  const [reference, setReference] = useState("");
  // The preview that the user has checked. One that has changed must be checked again.
  const [checked, setChecked] = useState<string>();
  const query = useRpc(PrivacyService.method.previewErasure, { target }, { gcTime: 0 });
  const has = (outcome: string) => query.data?.entries.some((one) => one.outcome === outcome);
  const canBlock = has("unknown") && suppression !== "none";
  const blockUnknown = Boolean(canBlock && blocks);
  const hasEffect =
    has("found") || blockUnknown || (has("already_erased") && suppression === "permanent");
  const erase = useMutation({
    async mutationFn({ confirmation }: PreviewErasureResponse) {
      const request = { target, confirmation, suppression, blockUnknown, reference };
      return (await write(PrivacyService.method.erase, request)).erasure;
    },
    onSuccess(erasure) {
      refresh(erasure?.logIndex);
      notify(t(erasure ? "erase.done" : "erase.nothing"));
      onClose();
      go(paths.privacy(erasure?.id));
    },
    onError: () => void query.refetch(),
  });
  const isChecked = checked !== undefined && checked === query.data?.confirmation;
  return (
    <Stack>
      <Loaded query={query} height={120}>
        {(preview) => <ErasurePreview people={target.people} preview={preview} />}
      </Loaded>
      <Radio.Group label={t("mode")} value={suppression} onChange={setSuppression}>
        <Stack gap="xs" mt="xs">
          {MODES.map((mode) => (
            <Radio
              key={mode}
              value={mode}
              label={t(`mode.${mode}`)}
              description={t(`mode.${mode}.hint`)}
            />
          ))}
        </Stack>
      </Radio.Group>
      {canBlock && (
        <Checkbox
          label={t("erase.blockUnknown")}
          description={t("erase.blockUnknown.hint", {
            number: f.number(query.data?.unknownDeadLetters),
          })}
          checked={blocks}
          onChange={(event) => setBlocks(event.currentTarget.checked)}
        />
      )}
      <TextInput
        label={t("reference")}
        description={t("reference.hint")}
        maxLength={100}
        value={reference}
        onChange={(event) => setReference(event.currentTarget.value)}
      />
      {/* The dialog is often taller than the window. */}
      <Stack
        gap="sm"
        pos="sticky"
        bottom={0}
        py="sm"
        my={-12}
        bg="var(--surface-raised)"
        style={{ zIndex: 2 }}
      >
        <Checkbox
          label={t("erase.understood")}
          disabled={!hasEffect}
          checked={isChecked}
          onChange={() => setChecked(isChecked ? undefined : query.data?.confirmation)}
        />
        <ErrorNotice error={erase.error} />
        <Group gap="xs" justify="flex-end">
          <Button variant="default" onClick={onBack ?? onClose}>
            {common(onBack ? "back" : "cancel")}
          </Button>
          <Button
            color="red"
            disabled={!hasEffect || !isChecked}
            loading={erase.isPending}
            onClick={() => query.data && erase.mutate(query.data)}
          >
            {t("erase.confirm")}
          </Button>
        </Group>
      </Stack>
    </Stack>
  );
}
