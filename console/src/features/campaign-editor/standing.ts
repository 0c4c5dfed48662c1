// Makes the audience that triggers a campaign a standing segment.
import { call, problemOf, write } from "@/api";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import type { SegmentKeys } from "@/features/audience-builder/document";
import { languages } from "@/i18n";
import { formats } from "@/i18n/format";
import { useT } from "./texts";

const save = (keys: SegmentKeys, revision?: bigint) =>
  write(CatalogService.method.apply, {
    edits: [{ json: JSON.stringify({ ...keys, standing: true }), revision }],
  });

/**
 * The name of a standing segment with the members of `name`. That is the audience itself if the
 * user may edit it, and otherwise a new one that refers to it.
 */
export async function standingSegment(name: string): Promise<string> {
  const { documents } = await call(DocumentService.method.getDocuments, { kind: "segment" });
  const all = documents.map((one) => ({ ...one, keys: JSON.parse(one.json) as SegmentKeys }));
  const own = all.find((one) => one.name === name);
  // If it does not exist, saving the campaign says so.
  if (!own || own.keys.standing) return name;
  if (own.origin === "console") {
    try {
      await save(own.keys, own.revision);
      return name;
    } catch (error) {
      if (problemOf(error).kind !== "permission_denied") throw error;
    }
  }
  const expr = `segment('${name}')`;
  const earlier = all.find(({ keys }) => keys.standing && keys.expr === expr);
  if (earlier) return earlier.name;
  let segment = `${name}_trigger`;
  for (let number = 2; all.some((one) => one.name === segment); number += 1)
    segment = `${name}_trigger_${number}`;
  const titles = languages.map((language) => {
    const title = formats(language, "UTC").name({ name, display: own.keys.display });
    return [language, useT.in(language)("start.copy", { title })];
  });
  await save({ segment, expr, display: Object.fromEntries(titles) });
  return segment;
}
