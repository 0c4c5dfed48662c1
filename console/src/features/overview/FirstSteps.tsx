// Leads from an empty server to a first message. Shown until one is sent, or the user hides it.
import { Button, Text } from "@mantine/core";
import { useLocalStorage } from "@mantine/hooks";
import { Check } from "lucide-react";
import { usePurchase } from "@/api/businessEvents";
import { useSegments } from "@/api/catalog";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { inSegment } from "@/api/people";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { mayCreateTags } from "@/features/tags/access";
import { TimezoneNotice } from "@/features/timezone/TimezoneNotice";
import { useFormat } from "@/i18n/format";
import { Section } from "@/ui/Section";
import classes from "./Overview.module.css";
import { useSent } from "./sent";
import { useT } from "./texts";

export default function FirstSteps({ tables, tags }: { tables: Table[]; tags: Tag[] }) {
  const [t, f, session, { purchase }, { sent, hasDrafts }] = [
    useT(),
    useFormat(),
    useSession(),
    usePurchase(),
    useSent(),
  ];
  const segments = useSegments().data?.segments;
  const [isHidden, setHidden] = useLocalStorage({
    key: "tagma.overview.started",
    defaultValue: false,
    getInitialValueInEffect: false,
  });
  if (!segments || !sent) return null;

  const hasRows = tables.some(({ rows }) => rows > 0n);
  const [only] = segments.length === 1 ? segments : [];
  const builder = withFragment(paths.tagBuilder(), purchase ? { template: "rfm" } : {});
  // An upload makes tags of its columns and of the concepts in them, which group nobody yet.
  const isGrouping = ({ source, concept, category }: Tag) =>
    concept ? concept === "layer" : !source && !tables.some(({ name }) => name === category);
  const message = only
    ? paths.deliver({ tree: inSegment(only.name) }, f.name(only))
    : paths.deliver();
  const steps = [
    { id: "load", to: paths.upload(), done: hasRows, permitted: session.can("load") },
    {
      id: "tag",
      to: purchase && session.can("define") ? paths.templates() : builder,
      done: hasRows && tags.some(isGrouping),
      permitted: mayCreateTags(session),
    },
    {
      id: "count",
      to: paths.audienceBuilder(),
      done: hasRows && segments.length > 0,
      permitted: session.can("define_segments"),
    },
    {
      id: "send",
      to: hasDrafts ? paths.campaigns() : message,
      done: sent.length > 0,
      permitted: session.can("deliver"),
    },
  ] as const;
  const next = steps.findLastIndex(({ done }) => done) + 1;
  const hasWork = steps.slice(next).some(({ permitted }) => permitted);
  if (hasRows && (isHidden || !hasWork)) return null;

  const action = hasRows ? (
    <Button variant="subtle" onClick={() => setHidden(true)}>
      {t("start.hide")}
    </Button>
  ) : (
    session.can("define") && (
      <Button component={Link} to={paths.templates()} variant="default">
        {t("start.template")}
      </Button>
    )
  );
  return (
    <div className={classes.start}>
      <TimezoneNotice />
      <Section title={t("start")} description={t("start.description")} actions={action}>
        <ol className={classes.steps}>
          {steps.map(({ id, to, done, permitted }, index) => (
            <li key={id} aria-current={index === next ? "step" : undefined}>
              <span className={classes.number} data-done={done || undefined} aria-hidden>
                {done ? <Check size={16} /> : index + 1}
              </span>
              <Text fw={600}>{t(`start.${id}`)}</Text>
              <Text c="dimmed" flex={1}>
                {t(`start.${id}.description`)}
              </Text>
              {done && <Text c="green">{t("start.done")}</Text>}
              {!done && !permitted && index === next && <Text>{t("start.waiting")}</Text>}
              {!done && permitted && (hasRows || index === 0) && (
                <Button component={Link} to={to} variant={index === next ? "filled" : "default"}>
                  {t(`start.${id}`)}
                </Button>
              )}
            </li>
          ))}
        </ol>
      </Section>
    </div>
  );
}
