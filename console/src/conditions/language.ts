// Converts between trees and text. The server owns the segment language's syntax.
import { call, useLoad } from "@/api";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { textOf } from "@/api/people";
import { unpackTree } from "./model/tree";
import type { ConditionNode } from "./model/types";
import { allNodes, childGroup } from "./model/walk";
import type { Printed } from "./sentences";

/** Parses text that is not blank. `data.text` tells which text the outcome belongs to. */
export function useParsed(text: string) {
  return useLoad(
    ["parse", text],
    async ({ signal }) => {
      const { outcome } = await call(SegmentService.method.parse, { expr: text }, { signal });
      return { text, outcome };
    },
    { enabled: text.trim() !== "" },
  );
}

/** The text of the formula cards in a node that were not typed. */
export function usePrinted(node: ConditionNode): Printed {
  const inner = childGroup(node);
  const packed = [node, ...(inner ? allNodes(inner) : [])].flatMap((each) =>
    each.kind === "formula" && each.text === undefined && each.tree ? [each.tree] : [],
  );
  async function print(key: string, signal: AbortSignal): Promise<[string, string]> {
    const tree = unpackTree(key);
    return [key, tree ? await textOf({ tree }, { signal }) : ""];
  }
  return useLoad(
    ["print formulas", packed],
    async ({ signal }) => new Map(await Promise.all(packed.map((key) => print(key, signal)))),
    { enabled: packed.length > 0 },
  ).data;
}
