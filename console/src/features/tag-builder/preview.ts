// The live preview of a form.
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData } from "@tanstack/react-query";
import { call, useLoad } from "@/api";
import {
  DocumentService,
  type PreviewTagResponse,
} from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { emptyForm, type TagForm } from "./form";
import { serverSyntax } from "./syntax";
import { previewForm, toPreviewDocument } from "./toDocument";

export interface Preview {
  /** The form that was previewed, which can be older than the one on screen. */
  form: TagForm;
  response: PreviewTagResponse;
}

const EXAMPLE_PEOPLE = 10;
const PAUSE_MS = 120;
/** Half-typed SQL is an error, so it gets longer to be finished. */
const SQL_PAUSE_MS = 600;

/** `paused` keeps the last preview: saving reloads every query, and this one is expensive. */
export function usePreview(current: TagForm, paused: boolean) {
  const ready = previewForm(current);
  const { timezone, live, schedule } = current.settings;
  const settings = { ...emptyForm().settings, timezone, ...(live && { live, schedule }) };
  const wanted = ready && JSON.stringify({ ...ready, settings });
  const [settled] = useDebouncedValue(wanted, current.method === "sql" ? SQL_PAUSE_MS : PAUSE_MS);
  const query = useLoad(
    ["tag preview", settled],
    async ({ at, signal }): Promise<Preview> => {
      const form: TagForm = JSON.parse(settled ?? "");
      const json = JSON.stringify(await toPreviewDocument(form, serverSyntax));
      return {
        form,
        response: await call(
          DocumentService.method.previewTag,
          { json, sample: EXAMPLE_PEOPLE, at },
          { signal },
        ),
      };
    },
    {
      enabled: settled !== undefined && !paused,
      placeholderData: settled ? keepPreviousData : undefined,
    },
  );
  return { query, ready: ready !== undefined, pausing: wanted !== settled };
}

export type PreviewState = ReturnType<typeof usePreview>;
