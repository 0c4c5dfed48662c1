//! `QualityService.GetLoadEffect` on the wire.

use tagma_core::{LogIndex, catalog::ProducerId};
use tagma_proto::pb::ingest::v1::{self as pb, GetLoadEffectRequest, GetLoadEffectResponse};
use tonic::Status;

use crate::{
    grpc::{
        catalog::parse_name,
        convert::{invalid, status},
    },
    service::{Context, EffectSubject, LoadFigure, QualityService},
};

pub(super) async fn get_load_effect(
    context: &Context,
    request: GetLoadEffectRequest,
) -> Result<GetLoadEffectResponse, Status> {
    let table = parse_name(&request.table)?;
    let subject = if request.loads.is_empty() {
        EffectSubject::Rows {
            ipc: request.rows_ipc,
            replaces: request.replaces,
            covers: request.covers,
        }
    } else if request.rows_ipc.is_empty() {
        EffectSubject::Loads(request.loads.into_iter().map(ProducerId).collect())
    } else {
        return Err(invalid("set either `loads` or `rows_ipc`, not both"));
    };
    let at_least = request.at_least.map(LogIndex);
    let service = QualityService::new(context.clone());
    let figures = service.load_effect(&table, subject, at_least).await;
    let figures = figures.map_err(status)?.iter().map(figure).collect();
    Ok(GetLoadEffectResponse { figures })
}

fn figure(figure: &LoadFigure) -> pb::LoadFigure {
    pb::LoadFigure {
        name: figure.name.to_owned(),
        event: figure.event.iter().map(ToString::to_string).collect(),
        before: figure.before.map(|value| value.to_string()),
        after: figure.after.map(|value| value.to_string()),
        estimated: figure.is_estimated,
    }
}
