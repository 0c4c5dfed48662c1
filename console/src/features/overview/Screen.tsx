// The start page: revenue, campaign results, people by layer, and what needs attention.
import { Button } from "@mantine/core";
import { Plus } from "lucide-react";
import { lazy, Suspense, useEffect } from "react";
import { useTables, useTags } from "@/api/catalog";
import { useSession } from "@/api/session";
import { go, Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useT as useAppT } from "@/app/texts";
import { mayCreateTags } from "@/features/tags/access";
import { Loaded, Loading } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import classes from "./Overview.module.css";
import { Population } from "./Population";

// On demand, because they would exceed the start page's size budget.
const FirstSteps = lazy(() => import("./FirstSteps"));
const Revenue = lazy(() => import("./Revenue"));
const Results = lazy(() => import("./Results"));
const Audiences = lazy(() => import("./Audiences"));
const Attention = lazy(() => import("./Attention"));
const Sources = lazy(() => import("./Sources"));

function Panels() {
  const [tables, tags] = [useTables(), useTags()];
  const hasRows = tables.data?.tables.some((table) => table.rows > 0n) ?? false;
  const { scope, can } = useSession();
  return (
    <Loaded query={tags} height={320}>
      {({ tags: all }) => (
        <div className={classes.panels}>
          <Suspense>
            {tables.data && !scope && <FirstSteps tables={tables.data.tables} tags={all} />}
          </Suspense>
          {(all.length > 0 || hasRows || scope) && (
            <>
              <Population tags={all} />
              <div className={classes.business}>
                <Suspense fallback={<Loading height={340} />}>
                  <Revenue />
                  {can("deliver") && <Results />}
                </Suspense>
              </div>
              <Suspense fallback={<Loading />}>
                <div className={classes.column}>
                  <Audiences />
                </div>
                <div className={classes.column}>
                  <Attention tags={all} />
                  <Sources />
                </div>
              </Suspense>
            </>
          )}
        </div>
      )}
    </Loaded>
  );
}

export default function Screen() {
  const [app, session] = [useAppT(), useSession()];
  const { can } = session;
  // Store staff and auditors may not count people: they start where their work is.
  const work = can("tasks") ? paths.tasks() : can("lookup") ? paths.people() : paths.settings();
  const elsewhere = can("count") ? undefined : work;
  useEffect(() => {
    if (elsewhere) go(elsewhere, { replace: true });
  }, [elsewhere]);
  if (elsewhere) return null;
  const actions = (
    <>
      {can("upload") && (
        <Button component={Link} to={paths.upload()} variant="default">
          {app("upload")}
        </Button>
      )}
      {mayCreateTags(session) && (
        <Button component={Link} to={paths.tagBuilder()} variant="default">
          {app("newTag")}
        </Button>
      )}
      <Button component={Link} to={paths.audienceBuilder()} leftSection={<Plus size={16} />}>
        {app("newAudience")}
      </Button>
    </>
  );
  return (
    <Page title={app("overview")} actions={actions}>
      <Panels />
    </Page>
  );
}
