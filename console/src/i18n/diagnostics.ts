// Chinese texts for the server's message IDs. English needs none: the server sends it.
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";

type Arguments = Record<string, string | undefined>;

const nearest = (a: Arguments) => (a.nearest ? `，是否想用“${a.nearest}”？` : "");

export const diagnostics: Record<string, (a: Arguments) => string> = {
  unknown_tag: (a) => `标签“${a.name}”不存在${nearest(a)}`,
};

export function translateDiagnostic(diagnostic: Diagnostic): string | undefined {
  if (!Object.hasOwn(diagnostics, diagnostic.id)) return undefined;
  return diagnostics[diagnostic.id]?.(diagnostic.arguments);
}
