// The `tag_alerts` of a channel: where each tag owner is reached.
import { Checkbox, Divider, Select, TextInput } from "@mantine/core";
import { useTags } from "@/api/catalog";
import { useLanguage } from "@/i18n";
import type { ChannelDocument } from "../channels/document";
import { useT } from "./texts";

const KINDS = ["webhook", "email", "wecom_staff"];
const LANGUAGES = [
  { value: "zh", label: "中文" },
  { value: "en", label: "English" },
];

interface Props {
  document: ChannelDocument;
  set(part: Partial<ChannelDocument>): void;
}

export function AlertFields({ document: { kind, tag_alerts: alerts }, set }: Props) {
  const [t, language, tags] = [useT(), useLanguage(), useTags().data?.tags ?? []];
  if (!KINDS.includes(kind)) return null;
  const owners = new Set([...tags.map(({ owner }) => owner), ...Object.keys(alerts?.owners ?? {})]);
  const change = (part: typeof alerts) => set({ tag_alerts: { ...alerts, ...part } });
  return (
    <>
      <Divider label={t("alerts")} labelPosition="left" />
      <Checkbox
        label={t("alerts.on")}
        checked={Boolean(alerts)}
        onChange={({ target }) => set({ tag_alerts: target.checked ? { language } : undefined })}
      />
      {alerts && (
        <>
          {[...owners]
            .filter(Boolean)
            .sort()
            .map((owner) => (
              <TextInput
                key={owner}
                label={t("alerts.owner", { owner })}
                value={alerts.owners?.[owner] ?? ""}
                onChange={({ target }) =>
                  change({
                    owners: { ...alerts.owners, [owner]: target.value.trim() || undefined },
                  })
                }
              />
            ))}
          <TextInput
            label={t("alerts.default")}
            description={t("alerts.note")}
            value={alerts.default ?? ""}
            onChange={({ target }) => change({ default: target.value.trim() || undefined })}
          />
          <Select
            label={t("alerts.language")}
            data={LANGUAGES}
            allowDeselect={false}
            value={alerts.language ?? "en"}
            onChange={(chosen) => change({ language: chosen ?? language })}
          />
        </>
      )}
    </>
  );
}
