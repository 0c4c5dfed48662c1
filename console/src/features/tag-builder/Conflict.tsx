// Both versions of a tag that another user changed during an edit.
import { Alert, Button, Group, SimpleGrid, Text } from "@mantine/core";
import { useLoad } from "@/api";
import type { Document } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { useLanguage } from "@/i18n";
import { DefinitionWords } from "../tag-detail/DefinitionWords";
import { parseDocument } from "../tags/document";
import type { TagForm } from "./form";
import { methodGaps } from "./gaps";
import { GapList } from "./PreviewPanel";
import { serverSyntax } from "./syntax";
import { useT } from "./texts";
import { toDocument } from "./toDocument";

interface Props {
  form: TagForm;
  saved: Document;
  onKeep(): void;
  onDiscard(): void;
}

export function Conflict({ form, saved, onKeep, onDiscard }: Props) {
  const [t, language] = [useT(), useLanguage()];
  const gaps = methodGaps(form);
  const mine = useLoad(["tag document", form], () => toDocument(form, language, serverSyntax), {
    enabled: gaps.length === 0,
  });
  return (
    <Alert color="yellow" title={t("conflict", { author: saved.author || t("conflict.somebody") })}>
      <SimpleGrid cols={{ base: 1, lg: 2 }}>
        <div>
          <Text fw={600} mb="xs">
            {t("conflict.theirs")}
          </Text>
          <DefinitionWords document={parseDocument(saved.json)} withSettings />
        </div>
        <div>
          <Text fw={600} mb="xs">
            {t("conflict.mine")}
          </Text>
          {mine.data ? (
            <DefinitionWords document={mine.data} withSettings />
          ) : (
            <GapList gaps={gaps} />
          )}
        </div>
      </SimpleGrid>
      <Group gap="xs" mt="sm">
        <Button variant="default" onClick={onDiscard}>
          {t("conflict.discard")}
        </Button>
        <Button variant="default" onClick={onKeep}>
          {t("conflict.keep")}
        </Button>
      </Group>
    </Alert>
  );
}
