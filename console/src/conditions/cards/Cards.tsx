// The cards of a group, with its and/or switch, its drop slots and its add buttons.
import { useDraggable, useDroppable } from "@dnd-kit/core";
import { GripVertical, Plus } from "lucide-react";
import { Fragment, memo, useCallback } from "react";
import { type Edit, useActions } from "../context";
import type { Dragged } from "../DragScope";
import { Sentence, Token, TokenPanel, TokenSelect } from "../inputs/Token";
import { changeGroup, opposite, replace } from "../model/edit";
import { emptyGroup } from "../model/fromTree";
import type { ConditionNode, Group, Junction } from "../model/types";
import { childGroup } from "../model/walk";
import { Picker } from "../picker/Picker";
import { nodeWords } from "../sentences";
import { useT } from "../texts";
import { useVocabulary } from "../vocabulary";
import { CardCount, CardNotes, useCardStatus } from "./CardStatus";
import classes from "./Cards.module.css";
import { CardTools } from "./CardTools";
import { EventBody, GrowthBody } from "./EventBody";
import { FormulaBody } from "./FormulaBody";
import { SequenceBody } from "./SequenceBody";
import { RankingBody, ReferenceBody } from "./SetBodies";
import { TagBody } from "./TagBody";

export function Cards({ group, compact }: { group: Group; compact?: boolean }) {
  const t = useT();
  return (
    // biome-ignore lint/a11y/useSemanticElements: a fieldset cannot shrink below its content
    <div
      role="group"
      aria-label={t("conditions")}
      className={compact ? classes.compact : undefined}
    >
      <GroupItems group={group} />
    </div>
  );
}

function GroupItems({ group, nested }: { group: Group; nested?: boolean }) {
  const [t, actions] = [useT(), useActions()];
  const { id, op, items } = group;
  return (
    <div className={classes.group}>
      {items.length > 1 && (
        <div className={classes.rail}>
          <button
            type="button"
            className={classes.junction}
            data-op={op}
            title={t(`junction.${op}`)}
            onClick={() =>
              actions.apply((root) =>
                changeGroup(root, id, (found) => ({ ...found, op: opposite(op) })),
              )
            }
          >
            {t(op)}
          </button>
        </div>
      )}
      <div className={classes.items}>
        {items.map((node, index) => (
          <Fragment key={node.id}>
            <Slot group={id} index={index} />
            <NodeCard node={node} parentOp={op} />
          </Fragment>
        ))}
        <Slot group={id} index={items.length} />
      </div>
      <div className={classes.add}>
        <TokenPanel
          tone="action"
          icon={Plus}
          text={t("addCondition")}
          data-add={id}
          unfilled={nested && items.length === 0}
        >
          {(close) => <Picker group={id} onPicked={close} />}
        </TokenPanel>
        {items.length > 0 && (
          <Token
            tone="action"
            icon={Plus}
            text={t("addGroup")}
            onClick={() => actions.add(emptyGroup(opposite(op)), id)}
          />
        )}
      </div>
    </div>
  );
}

function Slot({ group, index }: { group: string; index: number }) {
  const { setNodeRef, isOver } = useDroppable({
    id: `slot ${group} ${index}`,
    data: { target: { group, index } },
  });
  return <div ref={setNodeRef} className={classes.slot} data-over={isOver || undefined} />;
}

const NodeCard = memo(function NodeCard({
  node,
  parentOp,
}: {
  node: ConditionNode;
  parentOp: Junction;
}) {
  const v = useVocabulary();
  const { t } = v;
  const { id } = node;
  const data: Dragged = { node };
  const drag = useDraggable({ id, data, attributes: { roleDescription: t("drag.role") } });
  const drop = useDroppable({
    id: `beside ${id}`,
    data: { target: { beside: id } },
    disabled: node.kind === "group",
  });
  const status = useCardStatus(node);
  const words = nodeWords(v, node);
  const inner = childGroup(node);
  return (
    // biome-ignore lint/a11y/useSemanticElements: a fieldset cannot shrink below its content
    <div
      role="group"
      aria-label={words}
      className={classes.card}
      data-node={id}
      data-kind={node.kind}
      data-state={status.state}
      data-disabled={node.disabled || undefined}
      data-dragging={drag.isDragging || undefined}
      data-combine={drop.isOver ? t(`drag.combine.${opposite(parentOp)}`) : undefined}
    >
      <div
        className={classes.row}
        ref={useCallback(
          (element: HTMLElement | null) => {
            drag.setNodeRef(element);
            drop.setNodeRef(element);
          },
          [drag.setNodeRef, drop.setNodeRef],
        )}
      >
        <button
          type="button"
          ref={drag.setActivatorNodeRef}
          {...drag.attributes}
          {...drag.listeners}
          className={classes.handle}
          aria-label={t("drag.handle", { name: words })}
          data-handle
        >
          <GripVertical size={14} />
        </button>
        {node.disabled && <span className={classes.flag}>{t("disabled")}</span>}
        {node.excluded && (
          <span className={classes.flag} data-excluded>
            {t("excluded")}
          </span>
        )}
        <div className={classes.body}>
          <NodeBody node={node} />
          <CardNotes status={status} />
        </div>
        <div className={classes.tools}>
          <CardCount status={status} title={nodeWords(v, { ...node, excluded: false })} />
          <CardTools node={node} />
        </div>
      </div>
      {inner && (inner === node || inner.items.length > 0) && (
        <div className={classes.inner}>
          <GroupItems group={inner} nested />
        </div>
      )}
    </div>
  );
});

const NodeBody = memo(function NodeBody({ node }: { node: ConditionNode }) {
  const [t, actions] = [useT(), useActions()];
  const onChange: Edit<ConditionNode> = (next, change) =>
    actions.apply((root) => replace(root, node.id, () => [next]), change);
  switch (node.kind) {
    case "group":
      return (
        <Sentence>
          <TokenSelect
            label={t("group.match")}
            value={node.op}
            values={["and", "or"]}
            words={(op) => t(`group.${op}`)}
            onChange={(op) => onChange({ ...node, op })}
          />
        </Sentence>
      );
    case "tag":
      return <TagBody card={node} onChange={onChange} />;
    case "event":
      return <EventBody card={node} onChange={onChange} />;
    case "sequence":
      return <SequenceBody card={node} onChange={onChange} />;
    case "growth":
      return <GrowthBody card={node} onChange={onChange} />;
    case "top":
    case "sample":
      return <RankingBody card={node} onChange={onChange} />;
    case "formula":
      return <FormulaBody card={node} onChange={onChange} />;
    default:
      return <ReferenceBody card={node} onChange={onChange} />;
  }
});
