// The tests that a tag's new values must pass.
import { ActionIcon, Button, Menu, Stack, TagsInput, Text } from "@mantine/core";
import { Plus, X } from "lucide-react";
import { TokenInput } from "@/conditions/inputs/Token";
import { Section } from "@/ui/Section";
import { isOrdered } from "../people-panel/groups";
import { useT as useTagsT } from "../tags/texts";
import { Field } from "./Field";
import { newTest, TEST_TYPES, type TestForm } from "./form";
import { testGap } from "./gaps";
import { useT } from "./texts";

/** Whether the server accepts the test for a tag of this kind. An empty kind is not known yet. */
function fits(type: TestForm["type"], kind: string): boolean {
  if (type === "range") return !kind || isOrdered(kind);
  return !(type === "accepted" && kind === "bool") && !(type === "drift" && kind === "text");
}

function TestFields({ test, onChange }: { test: TestForm; onChange(test: TestForm): void }) {
  const [t, words] = [useT(), useTagsT()];
  if (test.type === "accepted") {
    return (
      <TagsInput
        flex={1}
        aria-label={words("test.accepted")}
        placeholder={t("test.values")}
        splitChars={[]}
        value={test.values}
        onChange={(values) => onChange({ ...test, values })}
      />
    );
  }
  const ends = test.type === "drift" ? (["max"] as const) : (["min", "max"] as const);
  return ends.map((end) => (
    <Text span key={end} mr="xs">
      {t(`test.${end}`)}{" "}
      <TokenInput
        label={t(`test.${end}`)}
        value={test[end]}
        invalid={Boolean(testGap(test))}
        onChange={(typed) => onChange({ ...test, [end]: typed })}
      />
      {test.type === "coverage" && " %"}
    </Text>
  ));
}

export function TestsSection({
  tests,
  kind,
  onChange,
}: {
  tests: TestForm[];
  kind: string;
  onChange(tests: TestForm[]): void;
}) {
  const [t, words] = [useT(), useTagsT()];
  const add = (
    <Menu>
      <Menu.Target>
        <Button variant="default" leftSection={<Plus size={16} />}>
          {t("test.add")}
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        {TEST_TYPES.filter((type) => fits(type, kind)).map((type) => (
          <Menu.Item key={type} onClick={() => onChange([...tests, newTest(type)])}>
            {words(`test.${type}`)}
          </Menu.Item>
        ))}
      </Menu.Dropdown>
    </Menu>
  );
  return (
    <Section
      title={t("tests")}
      description={t("tests.about")}
      actions={add}
      flush={tests.length === 0}
    >
      <Stack gap="xs">
        {tests.map((test, index) => (
          <Field key={test.id} label={words(`test.${test.type}`)}>
            <TestFields test={test} onChange={(next) => onChange(tests.with(index, next))} />
            <ActionIcon
              aria-label={t("test.remove", { position: index + 1 })}
              onClick={() => onChange(tests.toSpliced(index, 1))}
            >
              <X size={14} />
            </ActionIcon>
          </Field>
        ))}
      </Stack>
    </Section>
  );
}
