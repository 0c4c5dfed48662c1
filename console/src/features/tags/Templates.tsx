// The catalogue before the first tag: templates that open the builder.
import { Button } from "@mantine/core";
import { Tags } from "lucide-react";
import { useTables } from "@/api/catalog";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { Empty } from "@/ui/Empty";
import { mayCreateTags } from "./access";
import { TEMPLATES } from "./document";
import classes from "./Tags.module.css";
import { useT } from "./texts";

export function Templates() {
  const [t, session, tables] = [useT(), useSession(), useTables()];
  const title = t("empty.title");
  if (!mayCreateTags(session))
    return <Empty icon={Tags} title={title} description={t("empty.readOnly")} />;
  if (tables.data?.tables.length === 0) {
    const load = (
      <Button variant="default" component={Link} to={paths.upload()}>
        {t("empty.load")}
      </Button>
    );
    return (
      <Empty
        icon={Tags}
        title={title}
        description={t("empty.noData")}
        action={session.can("load") && load}
      />
    );
  }
  return (
    <div>
      <Empty icon={Tags} title={title} description={t("empty.description")} />
      <div className={classes.templates}>
        {TEMPLATES.map((template) => (
          <Link
            key={template}
            className={classes.template}
            to={withFragment(paths.tagBuilder(), { template })}
          >
            <strong>{t(`template.${template}`)}</strong>
            <span className={classes.note}>{t(`template.${template}.about`)}</span>
          </Link>
        ))}
      </div>
    </div>
  );
}
