// Ctrl+K: finds screens, audiences, lists, tags, events and tables, and searches for a person.

import { createSpotlight, Spotlight } from "@mantine/spotlight";
import {
  ContactRound,
  List,
  type LucideIcon,
  Plus,
  Search as SearchIcon,
  Sigma,
  Table2,
  Tag,
  UsersRound,
} from "lucide-react";
import { useEffect, useState } from "react";
import { useBusinessEvents } from "@/api/businessEvents";
import { useLists, useSegments, useTables, useTags } from "@/api/catalog";
import { useSession } from "@/api/session";
import { Advanced } from "@/app/advanced";
import { useCommon } from "@/i18n";
import { type Named, useFormat } from "@/i18n/format";
import { matches } from "@/ui/pinyin";
import { useDestinations } from "./destinations";
import { go } from "./navigation";
import { paths } from "./paths";
import { setPersonQuery } from "./personQuery";
import { useT } from "./texts";

interface Hit {
  label: string;
  icon: LucideIcon;
  to: string;
  /** The technical name, and other texts that find it. */
  name?: string;
  keywords?: string[];
  /** An identifier to look up. */
  person?: string;
}

const HITS_PER_GROUP = 6;

/** Labels that start with the query come first, and short ones before long ones. */
function distance({ label }: Hit, query: string): number {
  return label.length + (label.toLowerCase().startsWith(query.toLowerCase()) ? 0 : 1000);
}

function useGroups(query: string): [string, Hit[]][] {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const named = (items: Named[] | undefined, icon: LucideIcon, path: (name: string) => string) =>
    (query ? (items ?? []) : []).map((item) => ({
      label: f.name(item),
      icon,
      to: path(item.name),
      name: item.name,
      keywords: Object.values(item.display ?? {}),
    }));
  const actions = [
    { label: t("newAudience"), icon: Plus, to: paths.audienceBuilder(), allowed: can("count") },
    {
      label: t("newTag"),
      icon: Plus,
      to: paths.tagBuilder(),
      allowed: can("define") || can("define_tags"),
    },
    { label: t("upload"), icon: Plus, to: paths.upload(), allowed: can("upload") },
  ];
  const [segments, lists] = [useSegments().data?.segments, useLists().data?.lists];
  const groups: [string, Hit[]][] = [
    [t("audiences"), can("count") ? named(segments, UsersRound, paths.audience) : []],
    [t("tags"), named(useTags().data?.tags, Tag, paths.tag)],
    [t("search.lists"), can("count") ? named(lists, List, paths.list) : []],
    [t("businessEvents"), named(useBusinessEvents().data?.events, Sigma, paths.businessEvent)],
    [t("search.tables"), named(useTables().data?.tables, Table2, paths.table)],
    [t("search.actions"), actions.filter((action) => action.allowed)],
    [
      t("search.screens"),
      useDestinations().map(({ id, icon }) => ({
        label: t(id),
        icon,
        to: paths[id](),
        keywords: [id],
      })),
    ],
  ];
  const found = groups.map(([label, hits]): [string, Hit[]] => {
    const matching = hits.filter((hit) =>
      matches(query, hit.label, hit.name ?? "", ...(hit.keywords ?? [])),
    );
    return [
      label,
      query
        ? matching.sort((a, b) => distance(a, query) - distance(b, query)).slice(0, HITS_PER_GROUP)
        : hits,
    ];
  });
  if (query && can("lookup")) {
    found.push([
      t("people"),
      [
        {
          label: t("search.person", { query }),
          icon: ContactRound,
          to: paths.people(),
          person: query,
        },
      ],
    ]);
  }
  return found.filter(([, hits]) => hits.length > 0);
}

export default function Search({ onClose }: { onClose(): void }) {
  const [t, common] = [useT(), useCommon()];
  const [[store, spotlight]] = useState(createSpotlight);
  const [query, setQuery] = useState("");
  const groups = useGroups(query.trim());
  useEffect(() => spotlight.open(), [spotlight]);
  function choose(hit: Hit) {
    if (hit.person) setPersonQuery(hit.person);
    go(hit.to);
  }
  return (
    <Spotlight.Root
      store={store}
      shortcut={null}
      query={query}
      onQueryChange={setQuery}
      onSpotlightClose={onClose}
      scrollable
      overlayProps={{ backgroundOpacity: 0.35, blur: 0 }}
      maxHeight={440}
      aria-label={common("search")}
    >
      <Spotlight.Search
        size="md"
        placeholder={t("search.placeholder")}
        aria-label={common("search")}
        leftSection={<SearchIcon size={16} />}
      />
      <Spotlight.ActionsList>
        {groups.map(([group, hits]) => (
          <Spotlight.ActionsGroup key={group} label={group}>
            {hits.map((hit) => (
              <Spotlight.Action
                key={hit.to}
                label={hit.label}
                leftSection={<hit.icon size={16} />}
                rightSection={
                  hit.name !== hit.label && (
                    <Advanced>
                      <small>{hit.name}</small>
                    </Advanced>
                  )
                }
                onClick={() => choose(hit)}
              />
            ))}
          </Spotlight.ActionsGroup>
        ))}
        {groups.length === 0 && <Spotlight.Empty>{t("search.nothing", { query })}</Spotlight.Empty>}
      </Spotlight.ActionsList>
    </Spotlight.Root>
  );
}
