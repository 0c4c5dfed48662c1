// The audiences that contain a person, and those that could not be evaluated.
import { Stack, Text } from "@mantine/core";
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useMessageText } from "@/i18n/errors";
import { type Named, useFormat } from "@/i18n/format";
import { Warnings } from "@/ui/Warnings";
import classes from "./person.module.css";
import { useT } from "./texts";

interface Props {
  segments: readonly (Named & { problem: string; problemDetail?: Diagnostic })[];
  /** Shown if the person is in none. */
  none: string;
}

export function AudienceLinks({ segments, none }: Props) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const messageText = useMessageText();
  const containing = segments.filter((segment) => !segment.problem);
  const warnings = segments
    .filter((segment) => segment.problem)
    .map((one) =>
      t("profile.unevaluated", {
        name: f.name(one),
        problem: messageText(one.problem, one.problemDetail),
      }),
    );
  return (
    <Stack gap="xs">
      {containing.length === 0 ? (
        <Text c="dimmed">{none}</Text>
      ) : (
        <ul className={classes.chips}>
          {containing.map((segment) => (
            <li key={segment.name}>
              {can("count") ? (
                <Link to={paths.audience(segment.name)} plain>
                  {f.name(segment)}
                </Link>
              ) : (
                f.name(segment)
              )}
            </li>
          ))}
        </ul>
      )}
      <Warnings of={{ warnings }} />
    </Stack>
  );
}
