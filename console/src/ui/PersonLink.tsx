// Shows a person by name. The names that appear together are loaded with one request.

import { Text } from "@mantine/core";
import type { ComponentProps } from "react";
import { call, readAt, useLoad } from "@/api";
import { ProfileService } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { useSession } from "@/api/session";
import { useOneIdTitle } from "@/app/advanced";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { createBatcher } from "@/features/tags/batcher";
import { useT } from "./texts";

type OneId = bigint | string;

/** A SQL result can have any text in a column named `oneid`. */
const ONEID = /^[1-9]\d{9,14}$/;

const loadName = createBatcher<bigint, string | undefined>({
  quietMs: 30,
  size: 1000,
  async load(oneids) {
    const { names } = await call(ProfileService.method.getNames, { oneids, at: await readAt() });
    const byOneid = new Map(names.map(({ oneid, name }) => [oneid, name]));
    return oneids.map((oneid) => byOneid.get(oneid));
  },
});

/** There is no name if the user may not see it, or has used up the daily budget. */
export function usePersonName(oneid: OneId | undefined) {
  const id = String(oneid);
  const enabled = useSession().can("lookup") && ONEID.test(id);
  const { data, isLoading } = useLoad<{ id: string; name?: string }>(
    ["person name", id],
    async ({ signal }) => ({ id, name: await loadName(BigInt(id), signal) }),
    // The name stays during a refresh, but never passes to another person.
    { enabled, placeholderData: (previous) => (previous?.id === id ? previous : undefined) },
  );
  return { name: data?.name, isLoading };
}

/** The name, or else "Person 4294967296". */
export function usePersonLabel(oneid: OneId | undefined): string {
  const t = useT();
  return usePersonName(oneid).name ?? t("person", { oneid: String(oneid) });
}

export function PersonName({ oneid }: { oneid: OneId }) {
  const [label, { isLoading }] = [usePersonLabel(oneid), usePersonName(oneid)];
  // The OneID would flash before the name replaces it.
  return (
    <bdi aria-busy={isLoading} style={isLoading ? { opacity: 0 } : undefined}>
      {label}
    </bdi>
  );
}

type LinkProps = Omit<ComponentProps<typeof Link>, "to" | "children">;

export function PersonLink({ oneid, ...rest }: { oneid: OneId } & LinkProps) {
  const titleOf = useOneIdTitle();
  const name = <PersonName oneid={oneid} />;
  if (!useSession().can("lookup")) return name;
  return (
    <Link to={paths.person(oneid)} title={titleOf(oneid)} {...rest}>
      {name}
    </Link>
  );
}

/** Follows a OneID where the number itself matters. */
export function NameAfterOneId({ oneid }: { oneid: OneId }) {
  const { name } = usePersonName(oneid);
  if (!name) return null;
  return (
    <Text component="bdi" c="dimmed" ms={8} inherit>
      {name}
    </Text>
  );
}
