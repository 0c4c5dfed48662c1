// A grant's role and data scope, in words.
import { Text } from "@mantine/core";
import type { Grant } from "@/api/gen/tagma/access/v1/access_service_pb";
import { useSession } from "@/api/session";
import { ExpressionWords } from "@/conditions";
import { useCommon } from "@/i18n";
import { choiceOf, isAdjusted } from "./grant";
import { label } from "./labels";
import { useT } from "./texts";

export function RoleName({ grant }: { grant?: Grant }) {
  const t = useT();
  if (!grant) return null;
  const choice = choiceOf(grant);
  return (
    <>
      {label(t, "role", choice)}
      {choice === grant.role && isAdjusted(grant) && (
        <Text span size="xs" c="dimmed" ml="xs">
          {t("adjusted")}
        </Text>
      )}
    </>
  );
}

export function ScopeWords({ grant }: { grant?: Grant }) {
  const common = useCommon();
  const { can } = useSession();
  if (!grant?.scope) return common("everybody");
  return can("browse") ? <ExpressionWords text={grant.scope} /> : grant.scope;
}
