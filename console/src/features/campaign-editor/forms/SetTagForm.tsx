// The form of the step that sets or clears a manual tag.
import { Checkbox, Select } from "@mantine/core";
import { Tag } from "lucide-react";
import { useRpc } from "@/api";
import { ManualTagService } from "@/api/gen/tagma/tag/v1/manual_tag_service_pb";
import type { SetTag } from "@/features/campaigns/spec";
import { ValueField } from "@/features/manual-tags/ValueField";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { useT } from "../texts";
import type { FormProps } from "./props";

export function SetTagForm({
  value: { tag: name, value = null },
  onChange,
  checked,
}: FormProps<SetTag>) {
  const [t, f] = [useT(), useFormat()];
  const query = useRpc(ManualTagService.method.listManualTags, {});
  const tag = query.data?.tags.find((each) => each.name === name);
  const setValues = ([text = ""]: string[]) =>
    onChange({ tag: name, value: tag?.kind === "bool" && text ? text === "true" : text });
  return (
    <Loaded query={query} height={64}>
      {({ tags }) =>
        tags.length === 0 ? (
          <Empty icon={Tag} title={t("setTag.none")} description={t("setTag.noneNote")} />
        ) : (
          <>
            <Select
              label={t("setTag.tag")}
              description={t("setTag.note")}
              withAsterisk
              searchable
              allowDeselect={false}
              error={checked && !tag && t("required")}
              data={tags.map((each) => ({ value: each.name, label: f.name(each) }))}
              value={tag?.name ?? null}
              onChange={(chosen) => onChange({ tag: chosen ?? "", value: "" })}
            />
            {tag && value !== null && (
              <ValueField
                // A step adds one element to a set.
                tag={tag.kind === "set" ? { ...tag, kind: "category" } : tag}
                values={value === "" ? [] : [String(value)]}
                onChange={setValues}
              />
            )}
            {tag && (
              <Checkbox
                label={t("setTag.clear")}
                checked={value === null}
                onChange={({ target }) =>
                  onChange({ tag: name, value: target.checked ? null : "" })
                }
              />
            )}
          </>
        )
      }
    </Loaded>
  );
}
