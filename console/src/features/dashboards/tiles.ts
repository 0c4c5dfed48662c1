// The tiles of a dashboard as its document lists them, and how two users' changes are combined.

export const KINDS = [
  "view",
  "segment",
  "segment_trend",
  "tag_trend",
  "campaign",
  "delivery",
] as const;

export type Kind = (typeof KINDS)[number];

/** What a tile shows: exactly one of these keys. */
export type Subject = Partial<Record<Kind, string>>;

export interface Size {
  /** Columns of 12. */
  width: number;
  height: number;
}

export type Tile = Subject & Size;

export const TILES_MAX = 40;
const LIMITS = { width: [3, 12], height: [1, 4] } as const;

export function subjectOf(tile: Subject): { kind: Kind; name: string } {
  const kind = KINDS.find((each) => tile[each] !== undefined) ?? "view";
  return { kind, name: tile[kind] ?? "" };
}

/** Unique within a dashboard. */
export function keyOf(tile: Subject): string {
  const { kind, name } = subjectOf(tile);
  return `${kind}:${name}`;
}

export const findTile = (tiles: readonly Tile[], subject: Subject) =>
  tiles.find((tile) => keyOf(tile) === keyOf(subject));

/** Appends a tile of its default size, unless the dashboard has it. */
export function withTile(tiles: Tile[], subject: Subject): Tile[] {
  if (findTile(tiles, subject)) return tiles;
  const isReport = subject.campaign !== undefined || subject.delivery !== undefined;
  const size = subject.segment ? { width: 3, height: 1 } : { width: 6, height: isReport ? 1 : 2 };
  return [...tiles, { ...subject, ...size }];
}

/** The nearest allowed size. */
export function clamped(size: Size): Size {
  const clamp = (side: keyof Size) =>
    Math.min(LIMITS[side][1], Math.max(LIMITS[side][0], Math.round(size[side])));
  return { width: clamp("width"), height: clamp("height") };
}

/** Checks JSON from a URL. */
export function areTiles(value: unknown): boolean {
  const isTile = (tile: Tile) =>
    KINDS.filter((kind) => kind in tile).length === 1 &&
    typeof subjectOf(tile).name === "string" &&
    clamped(tile).width === tile.width &&
    clamped(tile).height === tile.height;
  return Array.isArray(value) && value.every((tile) => isTile(Object(tile)));
}

/**
 * Applies the changes from `base` to `mine` to the stored tiles, which another user may have changed
 * too. Additions and removals of both count. Where both changed a size or the order, `mine` wins.
 */
export function merged(base: Tile[], mine: Tile[], stored: Tile[]): Tile[] {
  const order = (tiles: Tile[], among: Tile[]) =>
    tiles.flatMap((tile) => (findTile(among, tile) ? keyOf(tile) : [])).join();
  const isReordered = order(mine, base) !== order(base, mine);
  const [first, second] = isReordered ? [mine, stored] : [stored, mine];
  const isKept = (tile: Tile) =>
    !findTile(base, tile) || (findTile(mine, tile) && findTile(stored, tile));

  const result = first.filter(isKept);
  let position = 0;
  for (const tile of second.filter(isKept)) {
    const found = result.findIndex((other) => keyOf(other) === keyOf(tile));
    if (found < 0) result.splice(position, 0, tile);
    position = found < 0 ? position + 1 : Math.max(position, found + 1);
  }
  return result.map((tile) => {
    const [before, own, other] = [base, mine, stored].map((tiles) => findTile(tiles, tile));
    const side = (name: keyof Size) =>
      (own?.[name] === before?.[name] ? other : own)?.[name] ?? tile[name];
    return { ...tile, width: side("width"), height: side("height") };
  });
}
