// The role, data scope, permissions and clearance of a user or token.
import { Checkbox, Input, Radio, Select, SimpleGrid, Stack } from "@mantine/core";
import { useState } from "react";
import { useLoad } from "@/api";
import type { Grant } from "@/api/gen/tagma/access/v1/access_service_pb";
import { textOf, treeOf } from "@/api/people";
import {
  ConditionEditor,
  emptyGroup,
  fromExpression,
  type Group,
  hasConditions,
  isComplete,
  toExpression,
} from "@/conditions";
import { useCommon } from "@/i18n";
import { Loaded } from "@/ui/Loaded";
import {
  allows,
  choiceOf,
  defaultsOf,
  isImplied,
  LEVELS,
  ofChoice,
  ofRole,
  PERMISSIONS,
  type Rights,
  ROLE_CHOICES,
  withPermission,
  worksWithScope,
} from "./grant";
import { label } from "./labels";
import { useT } from "./texts";

/** The state of the fields. `scope()` gives the text to save, and throws if it is incomplete. */
export function useGrantDraft(saved: Grant | undefined, defaultRole: string) {
  const t = useT();
  const savedScope = saved?.scope ?? "";
  const [rights, setRights] = useState<Rights>(saved ?? ofRole(defaultRole));
  const [limited, setLimited] = useState(savedScope !== "");
  const [edited, setEdited] = useState<Group>();
  const conditions = useLoad(["scope", savedScope], async ({ signal }) =>
    savedScope ? fromExpression(await treeOf({ expr: savedScope }, { signal })) : emptyGroup(),
  );
  async function scope(): Promise<string> {
    if (!limited) return "";
    if (!edited && savedScope) return savedScope;
    // An incomplete condition is left out of the expression, which would widen the scope.
    if (!edited || !hasConditions(edited) || !isComplete(edited)) {
      throw new Error(t("scope.incomplete"));
    }
    return await textOf({ tree: toExpression(edited) });
  }
  return { rights, setRights, limited, setLimited, edited, setEdited, conditions, scope };
}

export function GrantFields({ draft }: { draft: ReturnType<typeof useGrantDraft> }) {
  const [t, common] = [useT(), useCommon()];
  const { rights, setRights, limited } = draft;
  const roleLevel = label(t, "level", defaultsOf(rights.role)?.clearance ?? "");
  return (
    <>
      <Select
        label={t("role")}
        description={label(t, "about", choiceOf(rights))}
        inputWrapperOrder={["label", "input", "description"]}
        allowDeselect={false}
        data={ROLE_CHOICES.map((value) => ({ value, label: t(`role.${value}`) }))}
        value={choiceOf(rights)}
        onChange={(role) => role && setRights(ofChoice(role))}
      />
      <Radio.Group
        label={t("scope")}
        description={t("scope.note")}
        value={limited ? "limited" : "all"}
        onChange={(value) => draft.setLimited(value === "limited")}
      >
        <Stack gap="xs" mt="xs">
          <Radio value="all" label={common("everybody")} />
          <Radio value="limited" label={t("scope.limited")} />
        </Stack>
      </Radio.Group>
      {limited && (
        <Loaded query={draft.conditions} height={64}>
          {(saved) => (
            <ConditionEditor
              value={draft.edited ?? saved}
              onChange={draft.setEdited}
              ranking={false}
              compact
            />
          )}
        </Loaded>
      )}
      <Input.Wrapper
        label={t("permissions")}
        labelElement="div"
        description={limited && t("permissions.scoped")}
      >
        <SimpleGrid cols={2} spacing="xs" mt="xs" role="group" aria-label={t("permissions")}>
          {PERMISSIONS.map((permission) => {
            const applies = !limited || worksWithScope(permission);
            return (
              <Checkbox
                key={permission}
                label={t(`permission.${permission}`)}
                disabled={!applies || isImplied(rights, permission)}
                checked={applies && allows(rights, permission)}
                onChange={({ currentTarget }) =>
                  setRights(withPermission(rights, permission, currentTarget.checked))
                }
              />
            );
          })}
        </SimpleGrid>
      </Input.Wrapper>
      <Select
        label={t("clearance")}
        description={t("clearance.note")}
        allowDeselect={false}
        data={[
          { value: "role", label: t("clearance.default", { level: roleLevel }) },
          ...LEVELS.map((value) => ({ value, label: t(`level.${value}`) })),
        ]}
        value={rights.clearance || "role"}
        onChange={(level) =>
          setRights({ ...rights, clearance: level && level !== "role" ? level : "" })
        }
      />
    </>
  );
}
