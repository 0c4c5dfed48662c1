// Lists of a template's documents: by kind, and by what they wait for.
import { Stack, Text } from "@mantine/core";
import { Fragment } from "react";
import type { MappedDocument } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { useFormat } from "@/i18n/format";
import { causesOf } from "./causes";
import classes from "./Templates.module.css";
import { useT } from "./texts";

const KINDS = ["business_event", "tag", "segment", "campaign", "view", "template"] as const;
const CAUSES = ["concept", "property", "name", "type", "permission"] as const;

interface Props {
  documents: readonly MappedDocument[];
}

export function DocumentList({ documents }: Props) {
  const t = useT();
  const f = useFormat();
  return (
    <dl className={classes.outcome}>
      {KINDS.map((kind) => {
        const names = documents.filter((one) => one.kind === kind).map(f.name);
        return (
          names.length > 0 && (
            <Fragment key={kind}>
              <dt>{t(`kind.${kind}`)}</dt>
              <dd>{f.list(names)}</dd>
            </Fragment>
          )
        );
      })}
    </dl>
  );
}

export function Waiting({ documents }: Props) {
  const t = useT();
  const f = useFormat();
  return (
    <Stack gap="md">
      {causesOf(documents).map(({ input: { kind, key, display }, leftOut, reduced }) => (
        <Stack key={`${kind} ${key}`} gap={6}>
          <Text fw={600}>
            {t(`cause.${CAUSES.find((one) => one === kind) ?? "concept"}`, {
              name: f.name({ name: key, display }),
            })}
          </Text>
          {leftOut.length > 0 && <DocumentList documents={leftOut} />}
          {reduced.length > 0 && (
            <Text size="xs" c="dimmed">
              {t("reduced", { names: f.list(reduced.map(f.name)) })}
            </Text>
          )}
        </Stack>
      ))}
    </Stack>
  );
}
