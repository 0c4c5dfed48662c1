//! The project templates. Clients install them through the ordinary calls, with their own
//! permissions.

use tagma_core::ErrorKind;
pub(crate) use tagma_demo::ProjectTemplate;
use tagma_demo::{SampleTable, today_at};
use tokio::{runtime::Handle, task::spawn_blocking};

use super::Context;
use crate::{
    clock::now_micros,
    error::{Error, Result},
};

/// The template of this name.
///
/// # Errors
/// NotFound, with the names that exist.
pub(crate) fn template(name: &str) -> Result<ProjectTemplate> {
    name.parse()
        .map_err(|problem: String| Error::new(ErrorKind::NotFound, problem))
}

/// Generates sample data that ends yesterday.
///
/// # Errors
/// Exhausted if too many queries are running; those of the temporary directory.
pub(crate) async fn samples(
    context: &Context,
    template: ProjectTemplate,
) -> Result<Vec<SampleTable>> {
    let _permit = context.gates.insights.enter().await?;
    let (runtime, now) = (Handle::current(), now_micros());
    let generated = spawn_blocking(move || runtime.block_on(template.samples(today_at(now)?)));
    let generated = generated
        .await
        .map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    generated.map_err(|failure| Error::new(failure.kind(), failure.to_string()))
}
