// The forms of the steps that divide people: by conditions, or at random.
import {
  ActionIcon,
  Button,
  Group,
  NumberInput,
  Paper,
  Stack,
  Text,
  TextInput,
} from "@mantine/core";
import { ArrowUp, Plus, Trash2 } from "lucide-react";
import { END } from "@/features/campaigns/graph";
import type { Arm, Branch } from "@/features/campaigns/spec";
import { DEFAULT_WEIGHT } from "@/features/deliveries/spec";
import { ExpressionInput } from "@/features/delivery-form/ExpressionInput";
import { shareOf } from "@/features/delivery-form/edits";
import { useFormat } from "@/i18n/format";
import { isPathName } from "../gaps";
import { useT } from "../texts";
import type { FormProps } from "./props";
import { RowsInput } from "./RowsInput";

const PATHS_MAX = 20;
const NAME_LENGTH_MAX = 64;

/** The first of the names for 1, 2, 3, … that is not in use. */
function freeName(all: readonly { name: string }[], nameOf: (number: number) => string): string {
  let number = 1;
  while (all.some(({ name }) => name === nameOf(number))) number += 1;
  return nameOf(number);
}

interface PathProps<P> {
  path: P;
  all: P[];
  onChange(all: P[]): void;
}

function NameInput<P extends Branch | Arm>({ path, all, onChange }: PathProps<P>) {
  return (
    <TextInput
      flex={1}
      label={useT()("path.name")}
      maxLength={NAME_LENGTH_MAX}
      error={!isPathName(path.name, all)}
      value={path.name}
      onChange={({ target }) =>
        onChange(all.with(all.indexOf(path), { ...path, name: target.value }))
      }
    />
  );
}

function RemoveButton<P extends Branch | Arm>({ path, all, onChange }: PathProps<P>) {
  const label = useT()("path.remove", { name: path.name });
  return (
    <ActionIcon
      size={32}
      aria-label={label}
      title={label}
      onClick={() => onChange(all.filter((each) => each !== path))}
    >
      <Trash2 size={16} />
    </ActionIcon>
  );
}

function AddButton({ label, count, onClick }: { label: string; count: number; onClick(): void }) {
  return (
    <Group>
      <Button
        variant="default"
        leftSection={<Plus size={16} />}
        disabled={count >= PATHS_MAX}
        onClick={onClick}
      >
        {label}
      </Button>
    </Group>
  );
}

/** `next` is where a new branch leads. */
export function BranchForm(props: FormProps<Branch[]> & { next: string }) {
  const { value: all, onChange, journey, checked, next } = props;
  const [t, table] = [useT(), journey.start.event?.table];
  const name = freeName(all, (number) => t("branch.name", { number }));
  return (
    <>
      <Text c="dimmed">{t("branch.note")}</Text>
      {all.map((path, index) => {
        const set = (part: Partial<Branch>) => onChange(all.with(index, { ...path, ...part }));
        return (
          <Paper key={index} withBorder p="sm" role="group" aria-label={path.name}>
            <Stack gap="sm">
              <Group gap={4} wrap="nowrap" align="flex-end">
                <NameInput {...{ path, all, onChange }} />
                {index > 0 && (
                  <ActionIcon
                    size={32}
                    aria-label={t("branch.up", { name: path.name })}
                    title={t("branch.up", { name: path.name })}
                    onClick={() => onChange(all.toSpliced(index, 1).toSpliced(index - 1, 0, path))}
                  >
                    <ArrowUp size={16} />
                  </ActionIcon>
                )}
                {all.length > 1 && <RemoveButton {...{ path, all, onChange }} />}
              </Group>
              <ExpressionInput
                label={t("branch.if")}
                placeholder={t(path.event ? "if.none" : "notSet")}
                error={checked && !path.if && !path.event && t("required")}
                value={path.if}
                onChange={(condition) => set({ if: condition })}
              />
              {table && (
                <RowsInput
                  label={t("branch.event")}
                  anyRow={t("branch.anyEvent")}
                  value={{ table, where: path.event }}
                  onChange={({ where }) => set({ event: where })}
                />
              )}
              {!table && path.event && (
                <Button variant="default" onClick={() => set({ event: undefined })}>
                  {t("branch.dropEvent")}
                </Button>
              )}
            </Stack>
          </Paper>
        );
      })}
      <AddButton
        label={t("branch.add")}
        count={all.length}
        onClick={() => onChange([...all, { name, then: next }])}
      />
    </>
  );
}

export function SplitForm({ value: all, onChange }: FormProps<Arm[]>) {
  const [t, f] = [useT(), useFormat()];
  const name = freeName(all, (number) => String.fromCharCode(64 + number));
  return (
    <>
      <Text c="dimmed">{t("split.note")}</Text>
      {all.map((path, index) => (
        <Group
          key={index}
          gap="xs"
          wrap="nowrap"
          align="flex-end"
          role="group"
          aria-label={path.name}
        >
          <NameInput {...{ path, all, onChange }} />
          <NumberInput
            w={72}
            label={t("split.weight")}
            hideControls
            max={1000}
            allowDecimal={false}
            allowNegative={false}
            error={path.weight === 0}
            value={(path.weight ?? DEFAULT_WEIGHT) || ""}
            onChange={(weight) =>
              onChange(all.with(index, { ...path, weight: Number(weight) || 0 }))
            }
          />
          <Text c="dimmed" lh="32px" w={52} ta="right">
            {f.percent(shareOf(path, all))}
          </Text>
          {all.length > 2 && <RemoveButton {...{ path, all, onChange }} />}
        </Group>
      ))}
      <AddButton
        label={t("split.add")}
        count={all.length}
        onClick={() => onChange([...all, { ...all.at(-1), name, then: all.at(-1)?.then ?? END }])}
      />
    </>
  );
}
