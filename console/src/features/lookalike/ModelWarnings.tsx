// The warnings of a model. The one about a tag that gives the answer away offers to leave it out.
import { Alert, Button } from "@mantine/core";
import type { LookalikeResponse } from "@/api/gen/tagma/insight/v1/lookalike_service_pb";
import { Warnings } from "@/ui/Warnings";
import { useTagNames } from "./inputs";
import { useT } from "./texts";

interface Props {
  found: LookalikeResponse;
  onExclude?(tag: string): void;
}

export function ModelWarnings({ found: { warnings, warningDetails }, onExclude }: Props) {
  const [t, names] = [useT(), useTagNames()];
  const position = warningDetails.findIndex(({ id }) => id === "lookalike_leakage");
  const { auc, tag = "" } = warningDetails[position]?.arguments ?? {};
  const isOther = (_: unknown, index: number) => index !== position;
  const name = names([tag]);
  return (
    <>
      {position >= 0 && (
        <Alert role="status" color="yellow" title={t("leak")}>
          <div>{t("leak.about", { auc, name })}</div>
          {onExclude && (
            <Button variant="default" mt="xs" onClick={() => onExclude(tag)}>
              {t("leak.exclude", { name })}
            </Button>
          )}
        </Alert>
      )}
      <Warnings
        of={{ warnings: warnings.filter(isOther), warningDetails: warningDetails.filter(isOther) }}
      />
    </>
  );
}
