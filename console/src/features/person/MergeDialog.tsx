// Finds another person, shows who that is, and merges the two.
import { Radio, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc } from "@/api";
import { IdentityService } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import { go } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { PersonName } from "@/ui/PersonLink";
import { merge } from "./corrections";
import { FoundSummary, LookupForm, NobodyFound } from "./Lookup";
import { useT } from "./texts";

export function MergeDialog({ oneid, onClose }: { oneid: bigint; onClose(): void }) {
  const t = useT();
  const [value, setValue] = useState("");
  const [picked, setPicked] = useState("");
  const found = useRpc(IdentityService.method.findPeople, value ? { value } : undefined, {
    placeholderData: undefined,
  });
  const others = found.data?.people.filter((person) => person.oneid !== oneid) ?? [];
  const other =
    others.length === 1 ? others[0] : others.find((person) => String(person.oneid) === picked);
  async function confirm() {
    if (!other) return;
    const survivor = await merge(oneid, other.oneid);
    notify(t("merge.done", { oneid: survivor }));
    go(withFragment(paths.person(survivor), { tab: "identity" }), { replace: true });
  }
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title={t("merge.title")}
      confirmLabel={t("merge.confirm")}
      disabled={!other}
      onConfirm={confirm}
    >
      <Stack>
        <Text c="dimmed">{t("merge.hint")}</Text>
        <LookupForm value={value} onSubmit={setValue} />
        {value && (
          <Loaded query={found} height={56}>
            {({ people, tried }) => {
              if (people.length === 0) return <NobodyFound value={value} tried={tried} />;
              if (others.length === 0) return <Text role="status">{t("merge.same")}</Text>;
              return (
                <Radio.Group
                  label={t("merge.other")}
                  value={String(other?.oneid ?? "")}
                  onChange={setPicked}
                >
                  {others.map((person) => (
                    <Radio
                      key={person.oneid}
                      mt="xs"
                      value={String(person.oneid)}
                      label={<PersonName oneid={person.oneid} />}
                      description={<FoundSummary person={person} />}
                    />
                  ))}
                </Radio.Group>
              );
            }}
          </Loaded>
        )}
      </Stack>
    </ConfirmDialog>
  );
}
