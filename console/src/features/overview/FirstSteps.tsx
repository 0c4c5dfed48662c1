// What a new installation shows: load, tag, count.
import { Badge, Button, Text } from "@mantine/core";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { mayCreateTags } from "@/features/tags/access";
import { Section } from "@/ui/Section";
import classes from "./Overview.module.css";
import { useT } from "./texts";

export function FirstSteps({ hasRows }: { hasRows: boolean }) {
  const [t, session] = [useT(), useSession()];
  const steps = [
    { id: "load", to: paths.upload(), done: hasRows, possible: session.can("load") },
    { id: "tag", to: paths.tagBuilder(), done: false, possible: hasRows && mayCreateTags(session) },
    { id: "count", to: paths.audienceBuilder(), done: false, possible: hasRows },
  ] as const;
  const template = !hasRows && session.can("define") && (
    <Button component={Link} to={paths.templates()} variant="default">
      {t("start.template")}
    </Button>
  );
  return (
    <Section title={t("start")} description={t("start.description")} actions={template}>
      <ol className={classes.steps}>
        {steps.map(({ id, to, done, possible }, index) => (
          <li key={id}>
            <span className={classes.number} aria-hidden>
              {index + 1}
            </span>
            <Text fw={600}>{t(`start.${id}`)}</Text>
            <Text c="dimmed" flex={1}>
              {t(`start.${id}.description`)}
            </Text>
            {done && <Badge color="green">{t("start.done")}</Badge>}
            {!done && possible && (
              <Button component={Link} to={to} variant="light">
                {t(`start.${id}`)}
              </Button>
            )}
          </li>
        ))}
      </ol>
    </Section>
  );
}
