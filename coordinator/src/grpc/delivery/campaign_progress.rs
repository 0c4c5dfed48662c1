//! The wire forms of a campaign's steps, versions and edits.

use tagma_delivery::campaign::{CampaignEdit, StepProgress, VersionProgress};
use tagma_proto::pb::delivery::v1 as pb;

pub(super) fn step(step: StepProgress) -> pb::CampaignStep {
    let edges = step.edges.into_iter().map(|edge| pb::CampaignEdge {
        name: edge.name,
        to: edge.to,
        people: edge.people,
        expr: edge.expr,
    });
    pb::CampaignStep {
        kind: step.kind.to_owned(),
        waiting: step.waiting,
        deliveries: step.deliveries,
        id: step.id,
        title: step.title,
        number: step.number,
        counted: step.is_counted,
        waiting_expr: step.waiting_expr,
        reached: step.reached,
        reached_expr: step.reached_expr,
        exited: step.exited,
        exited_expr: step.exited_expr,
        edges: edges.collect(),
        problem_detail: tagma_proto::message_detail(&step.problem),
        problem: step.problem.text,
    }
}

pub(super) fn version(version: VersionProgress) -> pb::CampaignVersion {
    pb::CampaignVersion {
        number: version.number.into(),
        json: version.json,
        created_unix_us: version.created,
        entered: version.entered,
        entered_expr: version.entered_expr,
        active: version.active,
        steps: version.steps.into_iter().map(step).collect(),
    }
}

pub(super) fn edit(edit: CampaignEdit) -> pb::CampaignEdit {
    pb::CampaignEdit {
        effect: edit.effect.name().to_owned(),
        version: edit.version.into(),
        changed_steps: edit.changed_steps,
        added_steps: edit.added_steps,
        removed_steps: edit.removed_steps,
        people_in_earlier_versions: edit.people_in_earlier_versions,
        movable_people: edit.movable_people,
        withdrawn_steps: edit.withdrawn_steps,
    }
}
