// The start page: how many people there are, in which layers, and what needs attention.
import { Button } from "@mantine/core";
import { Plus } from "lucide-react";
import { useEffect } from "react";
import { useTables, useTags } from "@/api/catalog";
import { useSession } from "@/api/session";
import { go, Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useT as useAppT } from "@/app/texts";
import { mayCreateTags } from "@/features/tags/access";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Attention } from "./Attention";
import { Audiences } from "./Audiences";
import { FirstSteps } from "./FirstSteps";
import classes from "./Overview.module.css";
import { Population } from "./Population";
import { Sources } from "./Sources";

function Panels() {
  const [tables, tags] = [useTables(), useTags()];
  const hasRows = tables.data?.tables.some((table) => table.rows > 0n) ?? false;
  const { scope } = useSession();
  return (
    <Loaded query={tags} height={320}>
      {({ tags: all }) => (
        <div className={classes.panels}>
          {all.length === 0 && !scope && <FirstSteps hasRows={hasRows} />}
          {(all.length > 0 || hasRows || scope) && (
            <>
              <Population tags={all} />
              <div className={classes.column}>
                <Audiences />
              </div>
              <div className={classes.column}>
                <Attention tags={all} />
                <Sources />
              </div>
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
      {can("load") && (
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
