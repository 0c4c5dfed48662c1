// A card's menu, which can do everything that dragging does, and its remove button.
import { ActionIcon, Menu } from "@mantine/core";
import {
  ArrowDown,
  ArrowUp,
  Ban,
  Copy,
  Ellipsis,
  Eye,
  EyeOff,
  Group as GroupIcon,
  IndentDecrease,
  IndentIncrease,
  Ungroup,
  X,
} from "lucide-react";
import { memo } from "react";
import { useActions } from "../context";
import { reveal } from "../focus";
import { duplicate, move, remove, replace, stepTarget, ungroup, wrap } from "../model/edit";
import type { ConditionNode, Group } from "../model/types";
import { findPlace } from "../model/walk";
import { useT } from "../texts";

const STEPS = [
  ["up", ArrowUp],
  ["down", ArrowDown],
  ["join", IndentIncrease],
  ["out", IndentDecrease],
] as const;

export const CardTools = memo(function CardTools({ node }: { node: ConditionNode }) {
  const [t, actions] = [useT(), useActions()];
  function removeNode() {
    const parent = findPlace(actions.current(), node.id)?.parent.id ?? "";
    document
      .querySelector<HTMLElement>(`[data-add="${CSS.escape(parent)}"]`)
      ?.focus({ preventScroll: true });
    actions.apply((root) => remove(root, node.id));
  }
  return (
    <>
      <Menu position="bottom-end" transitionProps={{ duration: 0 }}>
        <Menu.Target>
          <ActionIcon variant="subtle" color="gray" size={24} aria-label={t("actions")}>
            <Ellipsis size={16} />
          </ActionIcon>
        </Menu.Target>
        <Menu.Dropdown>
          <Commands node={node} />
        </Menu.Dropdown>
      </Menu>
      <ActionIcon
        variant="subtle"
        color="gray"
        size={24}
        aria-label={t("remove")}
        onClick={removeNode}
      >
        <X size={16} />
      </ActionIcon>
    </>
  );
});

function Commands({ node }: { node: ConditionNode }) {
  const [t, actions] = [useT(), useActions()];
  const { id, excluded, disabled } = node;
  const toggle = (flag: "excluded" | "disabled") => () =>
    actions.apply((root) =>
      replace(root, id, (found) => [{ ...found, [flag]: !found[flag] || undefined }]),
    );
  const rearrange =
    (edit: (root: Group) => Group, focused = id) =>
    () => {
      actions.apply(edit);
      reveal(focused, "handle");
    };
  return (
    <>
      <Menu.Item leftSection={<Ban size={16} />} onClick={toggle("excluded")}>
        {t(excluded ? "action.include" : "action.exclude")}
      </Menu.Item>
      <Menu.Item
        leftSection={disabled ? <Eye size={16} /> : <EyeOff size={16} />}
        onClick={toggle("disabled")}
      >
        {t(disabled ? "action.enable" : "action.disable")}
      </Menu.Item>
      <Menu.Item
        leftSection={<Copy size={16} />}
        onClick={() => actions.apply((root) => duplicate(root, id))}
      >
        {t("action.duplicate")}
      </Menu.Item>
      <Menu.Divider />
      {STEPS.map(([step, Icon]) => {
        const target = stepTarget(actions.current(), id, step);
        return (
          target && (
            <Menu.Item
              key={step}
              leftSection={<Icon size={16} />}
              onClick={rearrange((root) => move(root, id, target))}
            >
              {t(`action.${step}`)}
            </Menu.Item>
          )
        );
      })}
      <Menu.Item
        leftSection={<GroupIcon size={16} />}
        onClick={rearrange((root) => wrap(root, id))}
      >
        {t("action.wrap")}
      </Menu.Item>
      {node.kind === "group" && !excluded && !disabled && (
        <Menu.Item
          leftSection={<Ungroup size={16} />}
          onClick={rearrange((root) => ungroup(root, id), node.items[0]?.id)}
        >
          {t("action.ungroup")}
        </Menu.Item>
      )}
    </>
  );
}
