// The list of audiences: dynamic, frozen and uploaded.
import { Button, Group, SegmentedControl, Stack } from "@mantine/core";
import { Plus, SearchX, Upload, Users } from "lucide-react";
import { lazy, Suspense, useMemo, useState } from "react";
import { useRpc } from "@/api";
import { useLists, useSegments } from "@/api/catalog";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { useSession } from "@/api/session";
import { go, Link, setFragment, useFragment } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { matches } from "@/ui/pinyin";
import { SearchInput } from "@/ui/SearchInput";
import { AudienceTable } from "./AudienceTable";
import { type AudienceRow, audienceRows, KINDS } from "./rows";
import { useT } from "./texts";

const UploadListDialog = lazy(async () => ({
  default: (await import("@/features/sources/UploadListDialog")).UploadListDialog,
}));

export default function Screen() {
  const [t, { can }] = [useT(), useSession()];
  const [segments, lists] = [useSegments(), useLists()];
  const documents = useRpc(DocumentService.method.getDocuments, { metadataOnly: true });
  const [uploading, setUploading] = useState(false);
  const rows = useMemo(
    () =>
      audienceRows(
        segments.data?.segments ?? [],
        lists.data?.lists ?? [],
        documents.data?.documents ?? [],
      ),
    [segments.data, lists.data, documents.data],
  );
  const create = (variant?: string) => (
    <Button
      component={Link}
      to={paths.audienceBuilder()}
      variant={variant}
      leftSection={<Plus size={16} />}
    >
      {t("create")}
    </Button>
  );
  const upload = can("define_segments") && (
    <Button variant="default" leftSection={<Upload size={16} />} onClick={() => setUploading(true)}>
      {t("upload")}
    </Button>
  );
  const empty = (
    <Empty
      icon={Users}
      title={t("empty.title")}
      description={t("empty.description")}
      action={create("default")}
    />
  );
  return (
    <Page
      title={t("title")}
      actions={
        <>
          {upload}
          {create()}
        </>
      }
    >
      <Stack gap="sm">
        <ErrorNotice
          error={lists.error ?? documents.error}
          onRetry={lists.error ? lists.refetch : documents.refetch}
        />
        <Loaded query={segments} height={320}>
          {() =>
            !lists.isPending &&
            !documents.isPending &&
            (rows.length ? <Filtered rows={rows} /> : empty)
          }
        </Loaded>
      </Stack>
      {uploading && (
        <Suspense>
          <UploadListDialog
            opened
            onClose={() => setUploading(false)}
            onCreated={(name) => go(paths.list(name))}
          />
        </Suspense>
      )}
    </Page>
  );
}

function Filtered({ rows }: { rows: AudienceRow[] }) {
  const t = useT();
  const [search, setSearch] = useFragment("search");
  const [wanted, setKind] = useFragment("kind", "all");
  const kind = KINDS.find((each) => each === wanted) ?? "all";
  const ofKind = (each: string) => rows.filter((row) => each === "all" || row.kind === each);
  const lower = search.trim().toLowerCase();
  const shown = ofKind(kind).filter(
    (row) =>
      matches(search, row.name, row.owner, ...Object.values(row.display)) ||
      row.description.toLowerCase().includes(lower),
  );
  const clear = (
    <Button variant="default" onClick={() => setFragment({ search: undefined, kind: undefined })}>
      {t("clearFilters")}
    </Button>
  );
  return (
    <Stack gap="sm">
      <Group gap="sm">
        <SearchInput label={t("search")} value={search} onChange={setSearch} />
        <SegmentedControl
          aria-label={t("kind")}
          value={kind}
          onChange={setKind}
          data={(["all", ...KINDS] as const).map((value) => ({
            value,
            label: `${t(`kind.${value}`)} ${ofKind(value).length}`,
          }))}
        />
      </Group>
      {shown.length > 0 ? (
        <AudienceTable rows={shown} all={rows} />
      ) : (
        <Empty
          icon={SearchX}
          title={
            search
              ? t("noMatch.search", { search })
              : t("noMatch.kind", { kind: t(`kind.${kind}`) })
          }
          action={clear}
        />
      )}
    </Stack>
  );
}
