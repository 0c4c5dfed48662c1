//! PartnerService.

use tagma_partner::{PartnerAudience, PartnerUpload};
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    pb::insight::v1::{
        self as pb,
        partner_service_server::{PartnerService, PartnerServiceServer},
    },
};
use tonic::{Status, service::Routes};

use super::{
    convert::{read_request, request_id, status},
    expression::written,
    insight::{tag_info, value_tgi},
    rpc_table::{Handlers, rpc_table},
};
use crate::service::{Context, NodeHost};

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    let server = PartnerServiceServer::new(Handlers::with(context, NodeHost::new));
    routes.add_service(server.max_decoding_message_size(MESSAGE_BYTES_MAX))
}

rpc_table! { PartnerService for NodeHost;
    leader import_partner(pb::ImportPartnerRequest) => import;
    local list_partners(pb::ListPartnersRequest) => list;
    local analyze_partner(pb::AnalyzePartnerRequest) => analyze;
    leader delete_partner(pb::DeletePartnerRequest) => delete;
}

async fn list(
    host: &NodeHost,
    _: pb::ListPartnersRequest,
) -> Result<pb::ListPartnersResponse, Status> {
    let partners = tagma_partner::list(host).map_err(status)?;
    let partners = partners.into_iter().map(to_wire).collect();
    Ok(pb::ListPartnersResponse { partners })
}

async fn analyze(
    host: &NodeHost,
    request: pb::AnalyzePartnerRequest,
) -> Result<pb::AnalyzePartnerResponse, Status> {
    let mut audiences = Vec::new();
    for audience in request.audiences {
        audiences.push(written(audience.expression)?);
    }
    let host = host.clone().at(read_request(request.at));
    let found = tagma_partner::analyze(&host, &request.name, audiences, request.tags);
    let found = found.await.map_err(status)?;
    let (counted, values) = (&found.counted, found.tgi.values.iter());
    let overlaps = found.overlaps.iter();
    let overlaps = overlaps.map(|&(audience, both)| pb::PartnerOverlap { audience, both });
    Ok(pb::AnalyzePartnerResponse {
        partner: Some(to_wire(found.partner)),
        count: found.tgi.target,
        population: counted.population,
        overlaps: overlaps.collect(),
        tags: counted.tags.iter().map(tag_info).collect(),
        values: values.map(|one| value_tgi(one, &counted.tags)).collect(),
        withheld: found.withheld as u64,
        log_index: counted.index.0,
        as_of_unix_us: counted.as_of.0,
    })
}

async fn import(
    host: &NodeHost,
    request: pb::ImportPartnerRequest,
) -> Result<pb::ImportPartnerResponse, Status> {
    let upload = PartnerUpload {
        name: request.name,
        identifier_type: request.identifier_type,
        hashes: request.hashes,
        min_group_size: (request.min_group_size > 0).then_some(request.min_group_size),
    };
    let imported = tagma_partner::import(host, upload, request_id(request.request_id));
    let (index, partner) = imported.await.map_err(status)?;
    Ok(pb::ImportPartnerResponse {
        log_index: index.0,
        partner: Some(to_wire(partner)),
    })
}

async fn delete(
    host: &NodeHost,
    request: pb::DeletePartnerRequest,
) -> Result<pb::DeletePartnerResponse, Status> {
    let deleted = tagma_partner::delete(host, &request.name, request_id(request.request_id));
    let log_index = deleted.await.map_err(status)?.0;
    Ok(pb::DeletePartnerResponse { log_index })
}

fn to_wire(partner: PartnerAudience) -> pb::Partner {
    pb::Partner {
        name: partner.name.to_string(),
        identifier_type: partner.import.identifier_type,
        hashes: partner.import.hashes,
        matched: partner.matched,
        min_group_size: partner.import.min_group_size,
        imported_unix_us: partner.imported,
        creator: partner.creator.map(|one| one.actor).unwrap_or_default(),
    }
}
