//! Carries out the refreshes that [`RefreshPlanner`] chooses.

use tagma_core::schema::Name;
use tagma_tag_health::RefreshPlanner;
use tracing::{info, warn};

use super::TagService;
use crate::{
    clock::now_micros,
    service::read::freshness::{is_refresh_awaited, refreshed_tag_graph},
};

impl TagService {
    /// Runs the tags that are ready for a refresh, and returns whether there were any. Failures
    /// are logged; the planner decides when to retry.
    pub(crate) async fn refresh(&self, planner: &mut RefreshPlanner) -> bool {
        let (context, catalog) = (&self.context, self.context.catalog());
        let Some(graph) = refreshed_tag_graph(context, &catalog).await else {
            return false;
        };
        // Building the graph can take long, and a load may have started meanwhile.
        let (defined, catalog) = (catalog.defined, context.catalog());
        if catalog.defined != defined {
            return false;
        }
        let tags = planner.next(&graph, &catalog, now_micros(), is_refresh_awaited(context));
        if tags.is_empty() {
            return false;
        }
        let names: Vec<String> = tags.iter().map(Name::to_string).collect();
        let run = self.begin(&names, None, String::new(), true).await;
        let job = run.as_ref().ok().map(|run| run.job);
        match async { self.carry_out(run?).await }.await {
            Ok(run) => {
                let published = run.versions.len();
                info!(job = run.job.0, published, "tag refresh finished");
                for (tag, failure) in &run.failures {
                    warn!(job = run.job.0, %tag, reason = ?failure.reason, "tag not published");
                }
            }
            Err(error) => warn!(tags = names.len(), %error, "tag refresh failed"),
        }
        planner.ended(&context.catalog(), &tags, job, now_micros());
        true
    }
}
