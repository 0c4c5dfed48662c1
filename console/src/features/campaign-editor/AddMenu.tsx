// The "+" on an edge: inserts a step, or leads the edge to a step that exists.
import { ActionIcon, Button, Menu, SimpleGrid, Text } from "@mantine/core";
import { Merge, Plus } from "lucide-react";
import { Fragment } from "react";
import { StepIcon } from "@/features/campaigns/canvas/Faces";
import type { Look } from "@/features/campaigns/stepNames";
import { useT as useCampaignT } from "@/features/campaigns/texts";
import { useT } from "./texts";

const GROUPS = {
  act: ["send", "task", "alert", "set_tag"],
  wait: ["wait", "wait_for", "click", "wait_until"],
  decide: ["branch", "split", "condition"],
} as const satisfies Record<string, Look[]>;

interface Props {
  /** Says where the step goes. */
  label: string;
  /** Shows a text, for a journey without steps. */
  prominent?: boolean;
  /** The journey has as many steps as it can have. */
  full: boolean;
  onAdd(look: Look): void;
  /** The steps to which the edge can lead instead. */
  targets?(): { title: string; onChoose(): void }[];
}

function Choices({ full, onAdd, targets: findTargets }: Props) {
  const [t, names, targets] = [useT(), useCampaignT(), findTargets?.() ?? []];
  return (
    <>
      {(["act", "wait", "decide"] as const).map((group) => (
        <Fragment key={group}>
          <Menu.Label>{t(`group.${group}`)}</Menu.Label>
          <SimpleGrid cols={2} spacing={0}>
            {GROUPS[group].map((look) => (
              <Menu.Item
                key={look}
                aria-label={names(`step.${look}`)}
                aria-description={t(`hint.${look}`)}
                disabled={full}
                leftSection={<StepIcon look={look} />}
                onClick={() => onAdd(look)}
              >
                <Text lh="20px">{names(`step.${look}`)}</Text>
                <Text size="xs" c="dimmed">
                  {t(`hint.${look}`)}
                </Text>
              </Menu.Item>
            ))}
          </SimpleGrid>
        </Fragment>
      ))}
      {full && <Menu.Label>{t("step.full")}</Menu.Label>}
      {targets.length > 0 && (
        <>
          <Menu.Divider />
          <Menu.Sub>
            <Menu.Sub.Target>
              <Menu.Sub.Item leftSection={<Merge size={16} style={{ rotate: "180deg" }} />}>
                {t("step.join")}
              </Menu.Sub.Item>
            </Menu.Sub.Target>
            <Menu.Sub.Dropdown mah={320} style={{ overflowY: "auto" }}>
              {targets.map(({ title, onChoose }) => (
                <Menu.Item key={title} onClick={onChoose}>
                  {title}
                </Menu.Item>
              ))}
            </Menu.Sub.Dropdown>
          </Menu.Sub>
        </>
      )}
    </>
  );
}

export function AddMenu(props: Props) {
  const [t, { label, prominent }] = [useT(), props];
  return (
    <Menu
      position="right"
      width={520}
      middlewares={{ flip: true, shift: { crossAxis: true, padding: 8 } }}
    >
      <Menu.Target>
        {prominent ? (
          <Button size="compact-sm" h={24} radius="xl" leftSection={<Plus size={14} />}>
            {t("step.add")}
          </Button>
        ) : (
          <ActionIcon variant="default" size={24} radius="xl" aria-label={label} title={label}>
            <Plus size={14} />
          </ActionIcon>
        )}
      </Menu.Target>
      <Menu.Dropdown maw="calc(100vw - 16px)">
        <Choices {...props} />
      </Menu.Dropdown>
    </Menu>
  );
}
