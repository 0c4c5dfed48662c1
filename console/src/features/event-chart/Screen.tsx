// The event analysis page, which opens on the metrics of the purchase.
import { useMemo } from "react";
import { useMetrics, useRowSources } from "@/api/businessEvents";
import { AnalysisPage } from "@/features/analysis/AnalysisPage";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Editor } from "./Editor";
import { eventAnalysis } from "./form";
import { Result } from "./Result";
import { useT } from "./texts";

export default function Screen() {
  const t = useT();
  const sources = useRowSources();
  const metrics = useMetrics();
  const known = sources.data?.tables;
  const analysis = useMemo(() => known && eventAnalysis(known, metrics), [known, metrics]);
  if (!analysis) {
    return (
      <Page title={t("title")}>
        <Loaded query={sources}>{() => null}</Loaded>
      </Page>
    );
  }
  return (
    <AnalysisPage
      analysis={analysis}
      title={t("title")}
      editor={(props) => <Editor {...props} />}
      result={(props) => <Result {...props} />}
    />
  );
}
