// Asks what the later files of a new table contain, or whether this file is an exception.
import { Checkbox, MultiSelect, Radio, Stack } from "@mantine/core";
import { type Choices, type Mapping, mayAppend, nextFilesFor, scopeColumns } from "./mapping";
import { useT } from "./texts";

interface Props {
  mapping: Mapping;
  onChange(changes: Choices): void;
}

export function NextFileFields({ mapping, onChange }: Props) {
  const t = useT();
  if (mayAppend(mapping.existing)) {
    return (
      <Checkbox
        label={t("nextFile.append")}
        description={t("nextFile.appendHelp")}
        checked={mapping.append}
        onChange={({ target }) => onChange({ append: target.checked })}
      />
    );
  }
  if (!mapping.nextFile) return null;
  const options = nextFilesFor(mapping);
  return (
    <>
      <Radio.Group
        label={t("nextFile")}
        value={mapping.nextFile}
        onChange={(chosen) => onChange({ nextFile: options.find((one) => one === chosen) })}
      >
        <Stack gap={6} mt={4}>
          {options.map((one) => (
            <Radio
              key={one}
              value={one}
              label={t(`nextFile.${one}`)}
              description={t(`nextFileHelp.${one}`)}
            />
          ))}
        </Stack>
      </Radio.Group>
      {mapping.nextFile === "range" && (
        <MultiSelect
          label={t("nextFile.scope")}
          description={t("nextFile.scopeHelp")}
          data={scopeColumns(mapping).map(({ name, header }) => ({ value: name, label: header }))}
          value={mapping.rangeScope}
          hidePickedOptions
          onChange={(rangeScope) => onChange({ rangeScope })}
        />
      )}
    </>
  );
}
