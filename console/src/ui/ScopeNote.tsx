// Says whom the figures of a user with a row scope cover.
import { Text } from "@mantine/core";
import { useSession } from "@/api/session";
import { useT } from "./texts";

export function ScopeNote() {
  const [t, { scope }] = [useT(), useSession()];
  if (!scope) return null;
  return (
    <Text size="xs" c="dimmed" my={4}>
      {t("scopeNote")}
    </Text>
  );
}
