// The tags that break the policy, and those that are deprecated or retired.
import { Button, Group, Modal } from "@mantine/core";
import { CircleCheck } from "lucide-react";
import { useState } from "react";
import { useRpc } from "@/api";
import { useTags } from "@/api/catalog";
import {
  type DeprecatedTag,
  PolicyService,
  type PolicyViolation,
} from "@/api/gen/tagma/catalog/v1/policy_service_pb";
import { Link } from "@/app/navigation";
import { definitionPath, paths } from "@/app/paths";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { CodeBlock } from "@/ui/CodeBlock";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { StageBadge } from "../changes/StageBadge";
import { useT as useChangesT } from "../changes/texts";
import { useT } from "./texts";

function TagLink({ name }: { name: string }) {
  const [f, tag] = [useFormat(), useTags().data?.tags.find((each) => each.name === name)];
  return tag ? <Link to={paths.tag(name)}>{f.name(tag)}</Link> : name || "—";
}

export function Violations({ violations }: { violations: PolicyViolation[] }) {
  const [t, text] = [useT(), useMessageText()];
  return (
    <Section flush title={t("tab.violations")} description={t("violations.about")}>
      <DataTable
        label={t("tab.violations")}
        rows={violations}
        rowKey={({ message }) => message}
        empty={<Empty icon={CircleCheck} title={t("violations.none")} />}
        columns={[
          { key: "tag", header: t("tag"), cell: (row) => <TagLink name={row.tag} /> },
          { key: "rule", header: t("rule"), cell: (row) => row.rule, sortBy: (row) => row.rule },
          {
            key: "problem",
            header: t("problem"),
            cell: ({ message, detail }) => {
              const problem = text(detail?.arguments.problem ?? message, detail?.nested.problem);
              return [problem, detail?.arguments.advice].filter(Boolean).join(" · ");
            },
          },
        ]}
      />
    </Section>
  );
}

function Readers({ tag }: { tag: DeprecatedTag }) {
  const links = tag.readers.map(({ document, name }) => {
    const to = definitionPath(document, name);
    return <span key={`${document} ${name}`}>{to ? <Link to={to}>{name}</Link> : name}</span>;
  });
  return <Group gap="0 12px">{links.length > 0 ? links : "—"}</Group>;
}

export function DeprecatedTags() {
  const [t, words] = [useT(), useChangesT()];
  const query = useRpc(PolicyService.method.listDeprecatedTags, {});
  const [shown, setShown] = useState<DeprecatedTag>();
  return (
    <Section flush>
      <Loaded query={query}>
        {({ tags }) => (
          <DataTable
            label={t("tab.deprecated")}
            rows={tags}
            rowKey={({ name }) => name}
            empty={<Empty icon={CircleCheck} title={t("deprecated.none")} />}
            columns={[
              { key: "tag", header: t("tag"), cell: (row) => <TagLink name={row.name} /> },
              {
                key: "state",
                header: words("state"),
                cell: (row) => <StageBadge stage={row.status} />,
              },
              {
                key: "replacement",
                header: words("replacement"),
                cell: (row) => <TagLink name={row.replacedBy} />,
              },
              { key: "readers", header: t("readers"), cell: (row) => <Readers tag={row} /> },
              {
                key: "definition",
                header: undefined,
                align: "right",
                cell: (row) => (
                  <Button variant="subtle" size="compact-sm" onClick={() => setShown(row)}>
                    {t("definition")}
                  </Button>
                ),
              },
            ]}
          />
        )}
      </Loaded>
      <Modal
        opened={Boolean(shown)}
        onClose={() => setShown(undefined)}
        title={shown?.name}
        size={640}
      >
        <CodeBlock>{shown?.yaml ?? ""}</CodeBlock>
      </Modal>
    </Section>
  );
}
