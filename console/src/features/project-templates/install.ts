// Installs a template through the public API, so the user's permissions and the policy apply.
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { call, refresh, write } from "@/api";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import {
  type MappedDocument,
  ProjectService,
  type SampleFile,
} from "@/api/gen/tagma/catalog/v1/project_service_pb";
import { CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { UploadService, UploadState } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { discard, sendFile } from "@/features/sources/sendFile";
import { acceptProposedZone } from "@/features/timezone/TimezoneNotice";
import { useErrorText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { useT } from "./texts";

const WAIT_MS = 5000;
const PREDICTION = /^predicted_/;

interface Installation {
  template: string;
  withSamples: boolean;
  withCampaigns: boolean;
}

async function load({ table, csv }: SampleFile) {
  const { id } = await sendFile(
    new File([csv], `${table}.csv`),
    new AbortController().signal,
    () => undefined,
  );
  try {
    let { upload } = await call(UploadService.method.loadUpload, { id, target: { table } });
    while (upload?.state === UploadState.LOADING) {
      ({ upload } = await call(UploadService.method.getUpload, { id, waitMs: WAIT_MS }));
    }
    return upload;
  } finally {
    discard(id);
  }
}

/** A repeated installation continues: it replaces no definition and loads only empty tables. */
export function useInstall() {
  const [t, errorText] = [useT(), useErrorText()];
  const [step, setStep] = useState("");

  async function mutationFn({ template, withSamples, withCampaigns }: Installation) {
    setStep(t("step.define"));
    const project = await call(ProjectService.method.getProject, { template, withSamples });
    const { tables } = await call(CatalogService.method.listTables, {});
    if (project.conflicts.length === 0) {
      await acceptProposedZone();
      const files = project.definitions;
      await write(CatalogService.method.apply, { files, keepIdentifierTypes: true });
    }
    for (const sample of project.samples) {
      const { table } = sample;
      if (tables.some(({ name, rows }) => name === table && rows > 0n)) continue;
      setStep(t("step.load", { table }));
      const { report, failure } = (await load(sample)) ?? {};
      if (failure) throw new Error(errorText(failure.message, failure.detail));
      if (!report) throw new Error(t("failed.load", { table }));
      refresh(report.logIndex);
    }
    if (withSamples) {
      setStep(t("step.run"));
      const { failures } = await write(TagService.method.run, {});
      // An uplift tag has no model until its campaign has run.
      const failure = failures.find(({ errorDetail }) => errorDetail?.id !== "model_not_published");
      if (failure) throw new Error(t("failed.tag", { tag: failure.tag }));
    }
    if (withCampaigns) await write(CatalogService.method.apply, { files: project.campaigns });
  }
  return { install: useMutation({ mutationFn }), step };
}

/** Saves documents as the console's own, and returns a warning for each tag that failed. */
export function useDocumentInstall() {
  const t = useT();
  const f = useFormat();
  async function mutationFn(documents: readonly MappedDocument[]): Promise<string[]> {
    const edits = documents
      .filter(({ kind }) => kind !== "campaign")
      .map(({ json, revision }) => ({ json, revision }));
    if (edits.length > 0) await write(CatalogService.method.apply, { edits });
    // A prediction takes long, may lack data, and runs at night by itself.
    const tags = documents.filter(({ kind, name }) => kind === "tag" && !PREDICTION.test(name));
    const names = tags.map(({ name }) => name);
    const failures = names.length ? (await write(TagService.method.run, { names })).failures : [];
    for (const { kind, json } of documents) {
      if (kind === "campaign") await write(CampaignService.method.saveCampaign, { json });
    }
    const failed = tags.filter(({ name }) => failures.some(({ tag }) => tag === name));
    return failed.map((tag) => t("failed.tag", { tag: f.name(tag) }));
  }
  return useMutation({ mutationFn });
}
