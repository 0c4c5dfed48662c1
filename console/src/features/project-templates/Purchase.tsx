// What a mapped template counts as a purchase, and what to check about that.
import { Button, Stack, Text } from "@mantine/core";
import type { GetProjectResponse } from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Sentence } from "@/features/business-events/Definition";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { useT } from "./texts";

export function Purchase({ project }: { project: GetProjectResponse }) {
  const t = useT();
  const [sentence, ...warnings] = project.notes;
  const [detail, ...warningDetails] = project.noteDetails;
  if (!sentence) return null;
  const event = project.documents.find(({ kind }) => kind === "business_event");
  const review = event?.state === "exists" && (
    <Button variant="default" component={Link} to={paths.businessEvent(event.name)}>
      {t("purchase.open")}
    </Button>
  );
  return (
    <Section title={t("purchase")} description={t("purchase.note")} actions={review}>
      <Stack gap="sm">
        <Text>
          <Sentence of={{ sentence, sentenceDetail: detail }} />
        </Text>
        <Warnings of={{ warnings, warningDetails }} />
      </Stack>
    </Section>
  );
}
