// Beside every template: the person's identifiers, next offers, predictions and saved audiences.
import { Stack, Text } from "@mantine/core";
import { lazy, Suspense } from "react";
import { useRead } from "@/api";
import { useSegments, useTags } from "@/api/catalog";
import type { ExplainResponse } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { isModelMethod } from "../predictions/keys";
import { AudienceLinks } from "./AudienceLinks";
import classes from "./person.module.css";
import { useT } from "./texts";

const NextOffers = lazy(() => import("../slots/NextOffers"));
const PersonPredictions = lazy(() => import("../predictions/PersonPredictions"));

const VALUES_PER_TYPE = 3;
const USUAL_TYPES = ["phone", "email", "member", "external_userid"] as const;

function Identifiers({ identifiers }: Pick<ExplainResponse, "identifiers">) {
  const t = useT();
  if (identifiers.length === 0) return <Text c="dimmed">{t("identity.noIdentifiers")}</Text>;
  const items = [...new Set(identifiers.map(({ type }) => type))].map((name) => {
    const usual = USUAL_TYPES.find((type) => type === name);
    const label = usual ? t(`identity.${usual}`) : name;
    const values = identifiers.filter(({ type }) => type === name).map(({ value }) => value);
    const lines = values.slice(-VALUES_PER_TYPE).reverse();
    const count = values.length - lines.length;
    if (count > 0) lines.push(t("identity.more", { count }));
    return { label, value: <span className={classes.lines}>{lines.join("\n")}</span> };
  });
  return <Facts items={items} />;
}

export function ProfileAside({ identity }: { identity: ExplainResponse }) {
  const t = useT();
  const saved = useSegments().data?.segments;
  const predicted = useTags().data?.tags.filter(({ method }) => isModelMethod(method)) ?? [];
  const memberships = useRead(SegmentService.method.containsMany, {
    people: [`oneid:${identity.oneid}`],
  });
  return (
    <Stack miw={0}>
      <Section
        title={t("identity.identifiers")}
        actions={
          <Link to={withFragment(paths.person(identity.oneid), { tab: "identity" })}>
            {t("profile.manageIdentity")}
          </Link>
        }
      >
        <Identifiers identifiers={identity.identifiers} />
      </Section>
      <Suspense>
        <NextOffers key={identity.oneid} oneid={identity.oneid} />
      </Suspense>
      <Suspense>
        {predicted.length > 0 && (
          <PersonPredictions key={identity.oneid} oneid={identity.oneid} tags={predicted} />
        )}
      </Suspense>
      <Section title={t("profile.audiences")}>
        <Loaded query={memberships} height={64}>
          {({ segments, people: [person] }) => (
            <AudienceLinks
              none={t("profile.noAudiences")}
              segments={segments.flatMap((name, index) => {
                const { problem = "", problemDetail } =
                  person?.problems.find((one) => one.segment === index) ?? {};
                const display = saved?.find((one) => one.name === name)?.display;
                return problem || person?.contains[index]
                  ? { name, display, problem, problemDetail }
                  : [];
              })}
            />
          )}
        </Loaded>
      </Section>
    </Stack>
  );
}
