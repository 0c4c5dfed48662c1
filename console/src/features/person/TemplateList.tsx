// The profile templates, in the order in which they are tried.
import { ActionIcon, Badge, Box, Group, Menu, Stack, Text } from "@mantine/core";
import { Ellipsis, LayoutTemplate } from "lucide-react";
import { useState } from "react";
import { useRpc } from "@/api";
import { deleteDocument } from "@/api/documents";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { ProfileService, type Template } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { useSession } from "@/api/session";
import { go } from "@/app/navigation";
import { ExpressionWords } from "@/conditions";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Empty } from "@/ui/Empty";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { templateEditorPath } from "./links";
import { useT } from "./texts";

interface CardProps {
  template: Template;
  /** Absent while it is loading. */
  origin: string | undefined;
  onDelete(): void;
}

function Actions({ template, origin, onDelete }: CardProps) {
  const [t, f, common] = [useT(), useFormat(), useCommon()];
  const isEditable = origin !== undefined && origin !== "repository";
  const open = (editor: "new" | "edit") => () => go(templateEditorPath(editor, template.name));
  return (
    <Menu position="bottom-end">
      <Menu.Target>
        <ActionIcon
          variant="subtle"
          color="gray"
          aria-label={t("templates.actionsOf", { name: f.name(template) })}
        >
          <Ellipsis size={16} />
        </ActionIcon>
      </Menu.Target>
      <Menu.Dropdown>
        {isEditable && <Menu.Item onClick={open("edit")}>{common("edit")}</Menu.Item>}
        <Menu.Item onClick={open("new")}>{common("duplicate")}</Menu.Item>
        {isEditable && (
          <Menu.Item color="red" onClick={onDelete}>
            {common("delete")}
          </Menu.Item>
        )}
      </Menu.Dropdown>
    </Menu>
  );
}

function Card(props: CardProps) {
  const { template, origin } = props;
  const [t, f, common, { can }] = [useT(), useFormat(), useCommon(), useSession()];
  const { condition, sections, priority, owner } = template;
  return (
    <Section
      title={f.name(template)}
      description={inOneLanguage(template.description)}
      actions={
        <Group gap="xs">
          {origin === "repository" && <Badge color="gray">{t("templates.repository")}</Badge>}
          {can("define") && <Actions {...props} />}
        </Group>
      }
    >
      <Facts
        items={[
          {
            label: t("editor.when"),
            value: condition ? <ExpressionWords text={condition} /> : common("everybody"),
          },
          {
            label: t("editor.sections"),
            value: f.list(sections.map(({ heading }) => inOneLanguage(heading))),
          },
          { label: t("editor.priority"), value: priority },
          owner !== "" && { label: common("owner"), value: owner },
        ]}
      />
    </Section>
  );
}

export default function TemplateList() {
  const [t, f, common] = [useT(), useFormat(), useCommon()];
  const [deleting, setDeleting] = useState<Template>();
  const templates = useRpc(ProfileService.method.listTemplates, {});
  const documents = useRpc(DocumentService.method.getDocuments, {
    kind: "template",
    metadataOnly: true,
  }).data?.documents;
  return (
    <Box maw={880} mx="auto">
      <Loaded query={templates}>
        {({ templates }) =>
          templates.length === 0 ? (
            <Empty
              icon={LayoutTemplate}
              title={t("templates.empty")}
              description={t("templates.emptyHint")}
            />
          ) : (
            <Stack>
              <Text c="dimmed">{t("templates.hint")}</Text>
              {templates.map((template) => (
                <Card
                  key={template.name}
                  template={template}
                  origin={documents?.find(({ name }) => name === template.name)?.origin}
                  onDelete={() => setDeleting(template)}
                />
              ))}
            </Stack>
          )
        }
      </Loaded>
      {deleting && (
        <ConfirmDialog
          opened
          danger
          onClose={() => setDeleting(undefined)}
          title={t("templates.deleteTitle", { name: f.name(deleting) })}
          confirmLabel={common("delete")}
          onConfirm={() =>
            deleteDocument(
              "template",
              documents?.find(({ name }) => name === deleting.name) ?? deleting,
            )
          }
        >
          {t("templates.deleteHint")}
        </ConfirmDialog>
      )}
    </Box>
  );
}
