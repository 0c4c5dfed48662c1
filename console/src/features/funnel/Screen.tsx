// The funnel page.
import { AnalysisPage } from "@/features/analysis/AnalysisPage";
import { Editor } from "./Editor";
import { funnel } from "./form";
import { Result } from "./Result";
import { useT } from "./texts";

export default function Screen() {
  return (
    <AnalysisPage
      analysis={funnel}
      title={useT()("title")}
      editor={(props) => <Editor {...props} />}
      result={(props) => <Result {...props} />}
    />
  );
}
