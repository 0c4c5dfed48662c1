// Sets or removes a manual value for a list or a saved audience.
import { Button, Group, SegmentedControl, Select, Text } from "@mantine/core";
import { lazy, Suspense, useState } from "react";
import { useRead, useRpc } from "@/api";
import { useLists, useSegments } from "@/api/catalog";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { type ManualTag, ManualTagService } from "@/api/gen/tagma/tag/v1/manual_tag_service_pb";
import { useSession } from "@/api/session";
import { type Named, useFormat } from "@/i18n/format";
import { ChangeDialog } from "./ChangeDialog";
import { useT } from "./texts";

const UploadListDialog = lazy(async () => ({
  default: (await import("../sources/UploadListDialog")).UploadListDialog,
}));

/** Names contain no quotes. */
const reference = (kind: "list" | "segment", name: string) => `${kind}('${name}')`;

function AudienceDialog({ tag, onClose }: { tag: ManualTag; onClose(): void }) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const [audience, setAudience] = useState<string | null>(null);
  const [[action, setAction], [uploading, setUploading]] = [useState("set"), useState(false)];
  const options = (kind: "list" | "segment", all: Named[] = []) =>
    all.map((one) => ({ value: reference(kind, one.name), label: f.name(one) }));
  const data = [
    { group: t("lists"), items: options("list", useLists().data?.lists) },
    { group: t("audiences"), items: options("segment", useSegments().data?.segments) },
  ];
  const size = useRead(
    SegmentService.method.count,
    audience ? { expression: { case: "expr", value: audience } } : undefined,
  );
  return (
    <>
      <ChangeDialog
        tag={tag}
        target={audience ? { audience } : undefined}
        remove={action === "remove"}
        opened={!uploading}
        onClose={onClose}
      >
        <SegmentedControl
          aria-label={t("action")}
          value={action}
          onChange={setAction}
          data={(["set", "remove"] as const).map((value) => ({ value, label: t(value) }))}
        />
        <Group gap="xs" align="flex-end">
          <Select
            searchable
            flex={1}
            label={t("people")}
            description={t("peopleHint")}
            data={data}
            value={audience}
            onChange={setAudience}
          />
          {can("define_segments") && (
            <Button variant="default" onClick={() => setUploading(true)}>
              {t("upload")}
            </Button>
          )}
        </Group>
        {audience && (
          <Text role="status">
            {t("size", { people: f.number(size.isPlaceholderData ? undefined : size.data?.count) })}
          </Text>
        )}
      </ChangeDialog>
      <Suspense>
        {uploading && (
          <UploadListDialog
            opened
            onClose={() => setUploading(false)}
            onCreated={(name) => setAudience(reference("list", name))}
          />
        )}
      </Suspense>
    </>
  );
}

export function TagPeopleButton({ name }: { name: string }) {
  const [t, { can }, [opened, setOpened]] = [useT(), useSession(), useState(false)];
  const tags = useRpc(ManualTagService.method.listManualTags, {}).data?.tags;
  const tag = tags?.find((one) => one.name === name);
  if (!tag || !can("set_tags") || !can("count")) return null;
  return (
    <>
      <Button variant="default" onClick={() => setOpened(true)}>
        {t("assign")}
      </Button>
      {opened && <AudienceDialog tag={tag} onClose={() => setOpened(false)} />}
    </>
  );
}
