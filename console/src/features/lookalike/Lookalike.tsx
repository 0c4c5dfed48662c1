// Finds the people who resemble an audience or a partner audience.
import { Checkbox, Group, Stack } from "@mantine/core";
import { problemOf, useRead } from "@/api";
import { LookalikeService } from "@/api/gen/tagma/insight/v1/lookalike_service_pb";
import { expressionOf, type People } from "@/api/people";
import { useFragment } from "@/app/navigation";
import { useLanguage } from "@/i18n";
import { errorText } from "@/i18n/errors";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { ModelSelect, TagsSelect } from "./inputs";
import { ModelReport } from "./ModelReport";
import { ModelWarnings } from "./ModelWarnings";
import { modelOf, type Spec } from "./model";
import { SizeCurve } from "./SizeCurve";
import { useT } from "./texts";

export function Lookalike({ people, partner = "" }: { people?: People; partner?: string }) {
  const [t, language] = [useT(), useLanguage()];
  const [model, setModel] = useFragment("model");
  const [excluded, setExcluded] = useFragment("exclude");
  const [included, setIncluded] = useFragment("withSource");
  const exclude = excluded.split(",").filter(Boolean);
  const spec: Spec = {
    source: people
      ? { case: "audience", value: { expression: expressionOf(people) } }
      : { case: "partner", value: partner },
    model: modelOf(model),
    exclude,
    includeSource: Boolean(included),
  };
  const query = useRead(LookalikeService.method.lookalike, { spec });
  const tooSmall = problemOf(query.error).detail?.diagnostic?.id === "lookalike_too_small";
  return (
    <Stack>
      <Group align="flex-end">
        {people && <ModelSelect value={model} onChange={setModel} />}
        <TagsSelect
          label={t("exclude")}
          value={exclude}
          onChange={(next) => setExcluded(next.join(","))}
        />
        {people && (
          <Checkbox
            pb={6}
            label={t("includeSource")}
            checked={Boolean(included)}
            onChange={(event) => setIncluded(event.currentTarget.checked ? "1" : "")}
          />
        )}
      </Group>
      {tooSmall ? (
        <Empty title={errorText(language, query.error)} />
      ) : (
        <Loaded query={query} height={400}>
          {(found) => (
            <Stack>
              <ModelWarnings
                found={found}
                onExclude={(tag) => setExcluded([...new Set([...exclude, tag])].join(","))}
              />
              <SizeCurve
                spec={spec}
                found={found}
                people={people}
                stale={query.isPlaceholderData}
              />
              <ModelReport title={t("quality")} spec={spec} found={found} />
            </Stack>
          )}
        </Loaded>
      )}
    </Stack>
  );
}
