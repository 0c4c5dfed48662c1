// The exact size of an audience with its share of all people, and the state of an empty one.
import { Flex, Text } from "@mantine/core";
import { UserX } from "lucide-react";
import type { CountResponse } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { useT } from "./texts";

export function AudienceSize({ counted, stacked }: { counted: CountResponse; stacked?: boolean }) {
  const { count, population } = counted;
  const t = useT();
  const f = useFormat();
  return (
    <Flex direction={stacked ? "column" : "row"} columnGap="sm" align="baseline" role="status">
      <Text fz={32} fw={600} lh="40px" data-testid="audience-size">
        {f.number(count)}
      </Text>
      <Text c="dimmed">
        {t("ofAll", { share: f.share(count, population), population: f.number(population) })}
      </Text>
    </Flex>
  );
}

export function Nobody() {
  const t = useT();
  return <Empty icon={UserX} title={t("nobody.title")} description={t("nobody.description")} />;
}
