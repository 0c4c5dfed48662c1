// The lists of definitions that many screens share. Each is fetched once per read point.
import { CatalogService } from "./gen/tagma/catalog/v1/catalog_service_pb";
import { ListService } from "./gen/tagma/segment/v1/list_service_pb";
import { TagService } from "./gen/tagma/tag/v1/tag_service_pb";
import { useRpc } from "./queries";

export const useTags = () => useRpc(TagService.method.list, {});
export const useSegments = () => useRpc(CatalogService.method.listSegments, {});
export const useLists = () => useRpc(ListService.method.listLists, {});
export const useTables = () => useRpc(CatalogService.method.listTables, {});
export const useIdentifierTypes = () => useRpc(CatalogService.method.listIdentifierTypes, {});
