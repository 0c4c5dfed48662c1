// The people area: one person, the editor of a template, or the search and the list of templates.
import { Button } from "@mantine/core";
import { Plus } from "lucide-react";
import { lazy } from "react";
import { useSession } from "@/api/session";
import { Link, useFragment, useFragmentValue, useParam } from "@/app/navigation";
import { Page } from "@/ui/Page";
import { PageTabs } from "@/ui/PageTabs";
import { templateEditorPath } from "./links";
import { PersonPage } from "./PersonPage";
import { PersonSearch } from "./PersonSearch";
import { useT } from "./texts";

const TemplateEditor = lazy(() => import("./TemplateEditor"));
const TemplateList = lazy(() => import("./TemplateList"));

export default function Screen() {
  const [t, { can }] = [useT(), useSession()];
  const [oneid, editor] = [useParam("oneid"), useFragmentValue("editor")];
  const source = useFragmentValue("source");
  const [tab, setTab] = useFragment("tab", "search");
  if (oneid !== undefined) return <PersonPage oneid={oneid} />;
  if (editor && can("define")) {
    return <TemplateEditor key={`${editor} ${source}`} source={source} copy={editor !== "edit"} />;
  }
  const showsTemplates = tab === "templates" && can("browse");
  const tabs = [
    { value: "search", label: t("tab.search") },
    { value: "templates", label: t("tab.templates") },
  ];
  return (
    <Page
      title={t("title")}
      readPoint={false}
      tabs={
        can("browse") && (
          <PageTabs value={showsTemplates ? tab : "search"} onChange={setTab} tabs={tabs} />
        )
      }
      actions={
        showsTemplates &&
        can("define") && (
          <Button component={Link} to={templateEditorPath("new")} leftSection={<Plus size={16} />}>
            {t("templates.new")}
          </Button>
        )
      }
    >
      {showsTemplates ? <TemplateList /> : <PersonSearch />}
    </Page>
  );
}
