// One tile: its title, the filters that it cannot follow, and its figures.
import { Text, Title } from "@mantine/core";
import { useElementSize } from "@mantine/hooks";
import type { UseQueryResult } from "@tanstack/react-query";
import { FunnelX } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "@/app/navigation";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loading } from "@/ui/Loaded";
import { AnalysisTile, retentionCohorts } from "./AnalysisTile";
import { ReportTile, SizeTile, TrendTile } from "./CountTiles";
import classes from "./Dashboard.module.css";
import type { Filters } from "./Filters";
import { trendDays } from "./period";
import type { Target } from "./targets";
import { useT } from "./texts";
import { subjectOf, type Tile } from "./tiles";

interface Props {
  tile: Tile;
  /** Absent while `listing` loads, and if it has been deleted. */
  target?: Target;
  listing: UseQueryResult<unknown>;
  filters: Filters;
  /** Controls around the title. */
  before?: ReactNode;
  after?: ReactNode;
}

/** The filters that a tile can follow. */
function followed({ type, keys }: Target, filters: Filters): Filters {
  const { today, audience, period } = filters;
  switch (type) {
    case "segment":
      return { today, audience };
    case "segment_trend":
    case "tag_trend":
      return { today, period: period && trendDays(period, today) ? period : undefined };
    case "campaign":
    case "delivery":
      return { today };
    case "retention":
      return keys && retentionCohorts(keys, filters) ? filters : { today, audience };
    default:
      return filters;
  }
}

export function TileCard({ tile, target, listing, filters: asked, before, after }: Props) {
  const t = useT();
  const { ref, height } = useElementSize();
  const { kind, name } = subjectOf(tile);
  const filters = target ? followed(target, asked) : asked;
  const ignored = (["audience", "period"] as const).filter((key) => asked[key] && !filters[key]);
  const title = target?.title ?? name;

  function content() {
    if (!target) {
      if (listing.error) return <ErrorNotice error={listing.error} onRetry={listing.refetch} />;
      if (listing.isFetching) return <Loading height={height} />;
      return <Text c="dimmed">{t(`deleted.${kind}`)}</Text>;
    }
    if (target.keys) return <AnalysisTile keys={target.keys} filters={filters} height={height} />;
    if (kind === "segment") return <SizeTile name={name} title={title} filters={filters} />;
    if (kind === "campaign" || kind === "delivery") {
      if (target.isDraft) return <Text c="dimmed">{t("report.draft")}</Text>;
      return <ReportTile of={{ [kind]: name }} title={title} />;
    }
    return <TrendTile name={name} tag={target.tag} filters={filters} height={height} />;
  }
  return (
    <>
      <div className={classes.header}>
        {before}
        <Title order={2} size="h3" className={classes.title} title={title}>
          {target ? (
            <Link plain to={target.to}>
              {title}
            </Link>
          ) : (
            title
          )}
        </Title>
        {target && <span className={classes.type}>{t(`type.${target.type}`)}</span>}
        {after}
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <section ref={ref} className={classes.content} aria-label={title} tabIndex={0}>
        {content()}
      </section>
      {ignored[0] && (
        <div className={classes.ignored}>
          <FunnelX size={12} />
          {t(ignored.length > 1 ? "ignores.both" : `ignores.${ignored[0]}`)}
        </div>
      )}
    </>
  );
}
