// The event analysis page, which opens on the revenue that the overview shows.
import { useLoad } from "@/api";
import { useTables } from "@/api/catalog";
import { AnalysisPage } from "@/features/analysis/AnalysisPage";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Editor } from "./Editor";
import { eventAnalysis } from "./form";
import { Result } from "./Result";
import { revenueForm } from "./start";
import { useT } from "./texts";

export default function Screen() {
  const [t, tables] = [useT(), useTables()];
  const known = tables.data?.tables;
  const query = useLoad(
    ["event analysis", known],
    async (context) => {
      const analysis = eventAnalysis(known ?? []);
      // The page must open even if the statuses of a large table cannot be read in time.
      const initial = await revenueForm(known ?? [], context).catch(() => undefined);
      return { ...analysis, initial: initial ?? analysis.initial };
    },
    { enabled: known !== undefined },
  );
  const analysis = query.data;
  if (!analysis) {
    return (
      <Page title={t("title")}>
        <Loaded<unknown> query={known ? query : tables}>{() => null}</Loaded>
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
