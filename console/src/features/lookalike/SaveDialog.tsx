// Saves a lookalike as a static list, or as a daily score tag with an audience of its top people.
import { Radio, Stack, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { readAt, useLoad, write } from "@/api";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import {
  type LookalikeResponse,
  LookalikeService,
} from "@/api/gen/tagma/insight/v1/lookalike_service_pb";
import { TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { type People, textOf } from "@/api/people";
import { useSession } from "@/api/session";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useCommon, useLanguage } from "@/i18n";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { notify, notifyError } from "@/ui/notify";
import { nameFrom } from "../audience-builder/document";
import type { Spec } from "./model";
import { useT } from "./texts";

interface Props {
  spec: Spec;
  found: LookalikeResponse;
  /** Absent for a partner audience, which a definition cannot name. */
  people?: People;
  size: number;
  onClose(): void;
}

export function SaveDialog({ spec, found, people, size, onClose }: Props) {
  const [t, common, language, session] = [useT(), useCommon(), useLanguage(), useSession()];
  const [display, setDisplay] = useState("");
  const [kind, setKind] = useState("once");
  const source = useLoad(["text", people], async () => (people ? await textOf(people) : "")).data;
  const name = nameFrom(display);
  const tag = `${name}_score`;
  const shared = {
    owner: session.authenticated ? session.actor : undefined,
    description: t("about", { source }),
  };
  const tags = found.tags.map((each) => each.name);
  const edits = [
    {
      tag,
      display: { [language]: t("save.scoreName", { name: display.trim() }) },
      level: "business",
      lookalike: { source, tags, model: spec.model, include_source: spec.includeSource },
      schedule: "0 5 * * *",
      refresh: "on_load",
    },
    { segment: name, display: { [language]: display.trim() }, expr: `top("${tag}", n => ${size})` },
  ].map((keys) => ({ json: JSON.stringify({ ...keys, ...shared }), revision: 0n }));

  async function save() {
    if (kind === "once") {
      await write(LookalikeService.method.saveLookalike, {
        spec,
        name,
        size: BigInt(size),
        at: await readAt(),
      });
    } else {
      await write(CatalogService.method.apply, { edits });
      // The definitions are saved, and the tag's page offers to run it again.
      await write(TagService.method.run, { names: [tag] }).catch(notifyError);
    }
    notify(t("saved", { name: display }));
    go(kind === "once" ? paths.list(name) : paths.audience(name));
  }
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title={t("save")}
      confirmLabel={common("save")}
      disabled={!name}
      onConfirm={save}
      proposal={{ edits }}
    >
      <Stack>
        <TextInput
          label={common("name")}
          data-autofocus
          maxLength={40}
          value={display}
          onChange={(event) => setDisplay(event.currentTarget.value)}
        />
        {source && session.can("define_tags") && (
          <Radio.Group label={t("save.kind")} value={kind} onChange={setKind}>
            {(["once", "daily"] as const).map((value) => (
              <Radio
                key={value}
                mt="xs"
                value={value}
                label={t(`save.${value}`)}
                description={t(`save.${value}.hint`)}
              />
            ))}
          </Radio.Group>
        )}
        <Text fw={600}>{common("people", { count: size })}</Text>
      </Stack>
    </ConfirmDialog>
  );
}
