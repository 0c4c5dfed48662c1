// The content of a rejected row: one line in the table, and all of it in a panel.
import { Stack, Text, UnstyledButton } from "@mantine/core";
import type { StoredDeadLetter } from "@/api/gen/tagma/ingest/v1/dead_letter_service_pb";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { CodeBlock } from "@/ui/CodeBlock";
import { Facts } from "@/ui/Facts";
import { SidePanel } from "@/ui/SidePanel";
import { fieldsOf } from "./reasons";
import classes from "./sources.module.css";
import { useT } from "./texts";

const LINE_CHARS_MAX = 300;

export function LetterLine({ letter, onOpen }: { letter: StoredDeadLetter; onOpen(): void }) {
  const filled = fieldsOf(letter)?.filter(([, value]) => value !== "");
  const line = filled?.map(([name, value]) => `${name}: ${value}`).join(" · ") ?? letter.original;
  return (
    <UnstyledButton className={classes.original} onClick={onOpen}>
      {line.slice(0, LINE_CHARS_MAX) || "—"}
    </UnstyledButton>
  );
}

export function LetterPanel({ letter, onClose }: { letter: StoredDeadLetter; onClose(): void }) {
  const [t, f, messageText] = [useT(), useFormat(), useMessageText()];
  const fields = fieldsOf(letter);
  return (
    <SidePanel opened onClose={onClose} title={t("letters.original")}>
      <Stack>
        <div>
          <Text fw={600}>{messageText(letter.reason, letter.reasonDetail)}</Text>
          <Text size="xs" c="dimmed">
            {letter.source} · {t("row")} {f.number(letter.sourceRow)} · {f.time(letter.atUnixUs)}
          </Text>
        </div>
        {fields ? (
          <Facts items={fields.map(([label, value]) => ({ label, value }))} />
        ) : (
          <CodeBlock>{letter.original}</CodeBlock>
        )}
      </Stack>
    </SidePanel>
  );
}
