//! The settings of a query that a worker needs before it can decode a task.

use std::str::FromStr;
use std::time::{Duration, Instant};

use datafusion::common::{DataFusionError, Result};
use http::{HeaderMap, HeaderValue};
use tagma_core::AsOf;
use tagma_core::job::Workload;

use crate::global::Question;
use crate::session::Stop;

const BUILD: &str = "tagma-sql-build";
const ZONE: &str = "tagma-sql-zone";
const AS_OF: &str = "tagma-sql-as-of";
const AD_HOC: &str = "tagma-sql-ad-hoc";
const TIMEOUT_MS: &str = "tagma-sql-timeout-ms";

/// Rows with equal keys meet only if every worker hashes alike, which depends on all of these.
fn build() -> String {
    let (tagma, engine) = (env!("CARGO_PKG_VERSION"), datafusion::DATAFUSION_VERSION);
    format!("{tagma}/{engine}/{}", std::env::consts::ARCH)
}

fn invalid(name: &str) -> DataFusionError {
    DataFusionError::Configuration(format!("the header `{name}` is missing or invalid"))
}

/// The headers that every call of a query needs, also between workers.
pub(super) fn of_workload(workload: Workload) -> HeaderMap {
    let mut headers = HeaderMap::new();
    if workload == Workload::AdHoc {
        headers.insert(AD_HOC, HeaderValue::from_static("1"));
    }
    headers
}

pub(super) fn workload(headers: &HeaderMap) -> Workload {
    if headers.contains_key(AD_HOC) {
        Workload::AdHoc
    } else {
        Workload::Batch
    }
}

pub(super) fn write(question: &Question, workload: Workload, stop: &Stop) -> Result<HeaderMap> {
    let mut values = vec![
        (BUILD, build()),
        (ZONE, question.zone.name().to_owned()),
        (AS_OF, question.as_of.0.to_string()),
    ];
    if let Some(deadline) = stop.at() {
        let remaining = deadline.saturating_duration_since(Instant::now());
        values.push((TIMEOUT_MS, (remaining.as_millis() + 1).to_string()));
    }
    let mut headers = of_workload(workload);
    for (name, value) in values {
        headers.insert(
            name,
            HeaderValue::try_from(value).map_err(|_| invalid(name))?,
        );
    }
    Ok(headers)
}

fn value<T: FromStr>(headers: &HeaderMap, name: &str) -> Result<T> {
    let text = headers.get(name).and_then(|value| value.to_str().ok());
    text.and_then(|text| text.parse().ok())
        .ok_or_else(|| invalid(name))
}

/// The time that the query has left.
pub(super) fn timeout(headers: &HeaderMap) -> Duration {
    value(headers, TIMEOUT_MS).map_or(Duration::MAX, Duration::from_millis)
}

/// A query without tables that has the same functions as the coordinator's.
pub(super) fn read(headers: &HeaderMap) -> Result<Question> {
    let (theirs, ours) = (value::<String>(headers, BUILD)?, build());
    if theirs != ours {
        let message = format!("the coordinator runs {theirs}, but this worker runs {ours}");
        return Err(DataFusionError::Configuration(message));
    }
    let zone = tagma_core::time::zone(&value::<String>(headers, ZONE)?);
    let zone = zone.map_err(|_| invalid(ZONE))?;
    Ok(Question::new("", zone, AsOf(value(headers, AS_OF)?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_of_another_build_is_rejected() {
        let mut headers = HeaderMap::new();
        headers.insert(BUILD, HeaderValue::from_static("0.0.1/1.0.0/mips"));
        let error = read(&headers).expect_err("another build").to_string();
        assert!(error.contains("runs 0.0.1/1.0.0/mips"), "{error}");
    }
}
