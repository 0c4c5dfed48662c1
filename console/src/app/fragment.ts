// Screen state in a URL's fragment, which browsers do not send to servers or proxies.
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { base64Decode, base64Encode } from "@bufbuild/protobuf/wire";
import { ExpressionSchema } from "@/api/gen/tagma/segment/v1/expression_pb";
import type { People } from "@/api/people";

/** Keys to set; `undefined` removes one. */
export type FragmentChanges = Record<string, string | undefined>;

export function withFragment(url: string, changes: FragmentChanges): string {
  const [path = "", ...rest] = url.split("#");
  const keys = new URLSearchParams(rest.join("#"));
  for (const [key, value] of Object.entries(changes)) {
    if (value === undefined) keys.delete(key);
    else keys.set(key, value);
  }
  const fragment = keys.toString();
  return fragment ? `${path}#${fragment}` : path;
}

export function peopleFragment(people: People | undefined): { expr?: string; tree?: string } {
  if (!people || "expr" in people) return { expr: people?.expr, tree: undefined };
  return { expr: undefined, tree: base64Encode(toBinary(ExpressionSchema, people.tree), "url") };
}

/** The inverse of `peopleFragment`; `undefined` for a truncated link. */
export function readPeople(expr: string | undefined, tree: string | undefined): People | undefined {
  if (expr) return { expr };
  try {
    return tree ? { tree: fromBinary(ExpressionSchema, base64Decode(tree)) } : undefined;
  } catch {
    return undefined;
  }
}
