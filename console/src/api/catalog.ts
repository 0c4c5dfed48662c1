// The lists of definitions that many screens share. Each is fetched once per read point.
import { CatalogService } from "./gen/tagma/catalog/v1/catalog_service_pb";
import { ListService } from "./gen/tagma/segment/v1/list_service_pb";
import { TagService } from "./gen/tagma/tag/v1/tag_service_pb";
import { useRead, useRpc } from "./queries";
import { useSession } from "./session";

export const useTags = () => useRpc(TagService.method.list, {});
export const useSegments = () => useRpc(CatalogService.method.listSegments, {});
export const useLists = () => useRpc(ListService.method.listLists, {});
export const useTables = () => useRpc(CatalogService.method.listTables, {});
export const useIdentifierTypes = () => useRpc(CatalogService.method.listIdentifierTypes, {});

/** The rows in effect by table. `Table.rows` also counts those that were replaced since. */
export function useRowCounts(): Record<string, bigint> {
  const request = useSession().can("count") ? {} : undefined;
  return useRead(CatalogService.method.countRows, request).data?.rows ?? {};
}
