// The warnings of an audience that is about to be exported or frozen, and whom an export omits.
import { call, useLoad } from "@/api";
import { LaunchService } from "@/api/gen/tagma/delivery/v1/launch_service_pb";
import { type People, textOf } from "@/api/people";
import { LaunchErrors, LaunchLines } from "@/features/deliveries/LaunchSummary";
import { Warnings } from "@/ui/Warnings";

interface Props {
  people: People;
  /** Absent: the audience is frozen. */
  exported?: {
    purpose?: string;
    thirdParty: boolean;
    internal: boolean;
    with: string[];
    identifiers: string[];
  };
}

export function AudienceWarnings({ people, exported }: Props) {
  const query = useLoad(["launch check", people, exported], async ({ signal }) => {
    const audience = await textOf(people, { signal });
    const subject = exported
      ? ({ case: "export", value: { audience, ...exported } } as const)
      : ({ case: "audience", value: audience } as const);
    return call(LaunchService.method.checkLaunch, { subject, withActions: true }, { signal });
  });
  if (!query.data) return null;
  const { checks, errors, facts } = query.data;
  return (
    <>
      <LaunchErrors errors={errors} />
      {checks.map((check) => (
        <Warnings key={check.topic} of={check} />
      ))}
      <LaunchLines lines={facts} />
    </>
  );
}
