// The event analysis page, which opens on the sales of the last 30 days.
import { useMemo } from "react";
import { useTables } from "@/api/catalog";
import { AnalysisPage } from "@/features/event-analysis/AnalysisPage";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Editor } from "./Editor";
import { eventAnalysis } from "./form";
import { Result } from "./Result";
import { useT } from "./texts";

export default function Screen() {
  const [t, tables] = [useT(), useTables()];
  const analysis = useMemo(() => tables.data && eventAnalysis(tables.data.tables), [tables.data]);
  if (!analysis) {
    return (
      <Page title={t("title")}>
        <Loaded query={tables}>{() => null}</Loaded>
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
