//! The wire forms of tag runs.

use tagma_core::{
    Message,
    catalog::{EndedRun, RunEnd},
    schema::Name,
};
use tagma_proto::pb::tag::v1::{RunState, TagRun};

use crate::service::OpenTagRun;

fn names(tags: &[Name]) -> Vec<String> {
    tags.iter().map(ToString::to_string).collect()
}

pub(super) fn open_run(run: &OpenTagRun) -> TagRun {
    let progress = run.progress.as_ref();
    TagRun {
        run: run.job.0,
        state: RunState::Running.into(),
        tags: names(&run.tags),
        tag_count: run.tag_count,
        as_of_unix_us: run.as_of.0,
        scheduled: run.is_due,
        opened_unix_us: run.opened,
        shards: run.shards,
        shards_done: progress.map_or(0, |progress| progress.shards_done()),
        request_id: progress.map_or(String::new(), |progress| progress.request().to_owned()),
        over_everybody: progress
            .and_then(|progress| progress.over_everybody())
            .map_or(String::new(), |tag| tag.to_string()),
        ..TagRun::default()
    }
}

pub(super) fn ended_run(run: &EndedRun) -> TagRun {
    let (state, error, not_taken) = match &run.end {
        RunEnd::Published { not_taken } => (RunState::Published, "", *not_taken),
        RunEnd::Failed(reason) => (RunState::Failed, reason.as_str(), 0),
        RunEnd::Cancelled => (RunState::Cancelled, "", 0),
    };
    let error = Message::from_stored(error);
    TagRun {
        run: run.job.0,
        state: state.into(),
        tags: names(&run.tags),
        tag_count: run.tag_count,
        as_of_unix_us: run.as_of.0,
        scheduled: run.is_due,
        opened_unix_us: run.opened,
        ended_unix_us: Some(run.ended),
        error_detail: tagma_proto::message_detail(&error),
        error: error.text,
        not_taken,
        ..TagRun::default()
    }
}
