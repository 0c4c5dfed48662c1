// The user's own and the most recently changed audiences, with their sizes.
import { Group, Text } from "@mantine/core";
import { useRead, useRpc } from "@/api";
import { useSegments } from "@/api/catalog";
import type { Segment } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { type Document, DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { expressionOf, inSegment } from "@/api/people";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Bar } from "@/charts/Bar";
import { useCommon } from "@/i18n";
import { useErrorText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { useT } from "./texts";

const SHOWN = 12;

function mostRelevant(segments: Segment[], documents: Document[], actor: string): Segment[] {
  const byName = new Map(documents.map((document) => [document.name, document]));
  const isOwn = ({ name, owner }: Segment) =>
    Number(actor !== "" && [owner, byName.get(name)?.author].includes(actor));
  const revision = ({ name }: Segment) => Number(byName.get(name)?.revision ?? 0);
  return segments
    .toSorted((a, b) => isOwn(b) - isOwn(a) || revision(b) - revision(a))
    .slice(0, SHOWN);
}

function Sizes({ segments }: { segments: Segment[] }) {
  const [t, common, f, errorText] = [useT(), useCommon(), useFormat(), useErrorText()];
  const inputs = segments.map(({ name }) => ({
    expression: expressionOf({ tree: inSegment(name) }),
  }));
  // Sizes are matched by position, so those of another list must never stand in.
  const sizes = useRead(
    SegmentService.method.countMany,
    { segments: inputs },
    { placeholderData: undefined },
  );
  return (
    <Loaded query={sizes} height={32 + 36 * segments.length}>
      {({ results, population }) => (
        <DataTable
          label={t("audiences")}
          rows={segments.map((segment, index) => ({ segment, size: results[index] }))}
          rowKey={({ segment }) => segment.name}
          columns={[
            {
              key: "name",
              header: common("name"),
              cell: ({ segment }) => (
                <Link plain to={paths.audience(segment.name)}>
                  {f.name(segment)}
                </Link>
              ),
            },
            {
              key: "size",
              header: t("audiences.size"),
              align: "right",
              cell: ({ segment, size }) =>
                size?.problem ? (
                  <span title={errorText(size.problem, size.problemDetail)}>—</span>
                ) : (
                  <PeopleCount
                    count={size?.count}
                    people={{ tree: inSegment(segment.name) }}
                    title={f.name(segment)}
                  />
                ),
            },
            {
              key: "share",
              header: t("audiences.share"),
              align: "right",
              width: 180,
              cell: ({ size }) => (
                <Group gap="xs" wrap="nowrap">
                  <Bar share={Number(size?.count ?? 0) / Number(population)} />
                  <Text span c="dimmed" w={52}>
                    {f.share(size?.count, population)}
                  </Text>
                </Group>
              ),
            },
          ]}
        />
      )}
    </Loaded>
  );
}

export default function Audiences() {
  const [t, { actor }, segments] = [useT(), useSession(), useSegments()];
  const documents = useRpc(DocumentService.method.getDocuments, {
    kind: "segment",
    metadataOnly: true,
  });
  return (
    <Section
      flush
      title={t("audiences")}
      description={t("audiences.description")}
      actions={<Link to={paths.audiences()}>{t("audiences.all")}</Link>}
    >
      <Loaded query={segments}>
        {({ segments: all }) =>
          all.length === 0 ? (
            <Empty title={t("audiences.none")} description={t("start.count.description")} />
          ) : (
            <Loaded query={documents}>
              {({ documents }) => <Sizes segments={mostRelevant(all, documents, actor)} />}
            </Loaded>
          )
        }
      </Loaded>
    </Section>
  );
}
