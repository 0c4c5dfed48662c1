// The warnings of an audience that is about to be exported or frozen.
import { call, useLoad } from "@/api";
import { LaunchService } from "@/api/gen/tagma/delivery/v1/launch_service_pb";
import { type People, textOf } from "@/api/people";
import { Warnings } from "@/ui/Warnings";

interface Props {
  people: People;
  /** Absent: the audience is frozen. */
  exported?: { purpose?: string; thirdParty: boolean };
}

export function AudienceWarnings({ people, exported }: Props) {
  const query = useLoad(["launch check", people, exported], async ({ signal }) => {
    const audience = await textOf(people, { signal });
    const subject = exported
      ? ({ case: "export", value: { audience, ...exported } } as const)
      : ({ case: "audience", value: audience } as const);
    return call(LaunchService.method.checkLaunch, { subject }, { signal });
  });
  return query.data?.checks.map((check) => <Warnings key={check.topic} of={check} />);
}
