// What an upload did with members who share a phone number.
import { Button } from "@mantine/core";
import { useRpc } from "@/api";
import { IdentityService } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import type { UploadReport } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { useFormat } from "@/i18n/format";
import { Section } from "@/ui/Section";
import { SeparateMembers } from "../person/SeparateMembers";
import { useT } from "./texts";

export function MemberReport({ report }: { report: UploadReport }) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const { uniqueType, joined, joinedType } = report;
  const request = uniqueType && can("edit_identity") ? { limit: 1 } : undefined;
  const shared = useRpc(IdentityService.method.listShared, request).data?.total;
  if (joined > 0n) {
    return (
      <Section title={t("members.joinedTitle")} actions={<SeparateMembers type={joinedType} />}>
        {t("members.joined", { people: f.number(joined), type: joinedType })}
      </Section>
    );
  }
  if (!request || !shared) return null;
  const review = (
    <Button
      variant="default"
      component={Link}
      to={withFragment(paths.sources(), { tab: "shared" })}
    >
      {t("members.review")}
    </Button>
  );
  return (
    <Section title={t("tab.shared")} actions={review}>
      {t("members.apart", { values: f.number(shared), type: uniqueType })}
    </Section>
  );
}
