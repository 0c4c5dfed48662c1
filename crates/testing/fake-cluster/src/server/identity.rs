//! Fixed responses of the fake cluster's identity service.

use tagma_proto::pb::identity::v1 as identity;
use tonic::{Request, Response, Status};

use crate::Fake;

#[tonic::async_trait]
impl identity::identity_service_server::IdentityService for Fake {
    not_scripted!(find_people, identity::FindPeopleRequest);
    not_scripted!(list_quarantined, identity::ListQuarantinedRequest);
    not_scripted!(list_shared, identity::ListSharedRequest);

    async fn resolve(
        &self,
        _: Request<identity::ResolveRequest>,
    ) -> Result<Response<identity::ResolveResponse>, Status> {
        self.enter("resolve")?;
        Ok(Response::new(identity::ResolveResponse {
            oneid: 4_294_967_296,
            identifiers: vec![identity::Identifier {
                r#type: "phone".to_owned(),
                value: "+8613800138000".to_owned(),
            }],
            log_index: 42,
        }))
    }

    async fn explain(
        &self,
        _: Request<identity::ExplainRequest>,
    ) -> Result<Response<identity::ExplainResponse>, Status> {
        self.enter("explain_person")?;
        let evidence = || {
            Some(identity::Evidence {
                source: "a.csv".to_owned(),
                source_row: 3,
                log_index: 7,
                at_unix_us: Some(0),
                load_undone_log_index: None,
            })
        };
        Ok(Response::new(identity::ExplainResponse {
            oneid: 4_294_967_296,
            identifiers: vec![identity::KnownIdentifier {
                r#type: "phone".to_owned(),
                value: "+8613800138000".to_owned(),
                origin_oneid: 4_294_967_297,
                evidence: evidence(),
            }],
            merges: vec![identity::Merge {
                loser_oneid: 4_294_967_297,
                survivor_oneid: 4_294_967_296,
                r#type: "phone".to_owned(),
                value: "+8613800138000".to_owned(),
                evidence: evidence(),
                landed_log_index: Some(8),
                undone_log_index: Some(9),
            }],
            log_index: 42,
        }))
    }

    async fn merge(
        &self,
        request: Request<identity::MergeRequest>,
    ) -> Result<Response<identity::MergeResponse>, Status> {
        self.enter("merge_people")?;
        let request = request.into_inner();
        assert_eq!(request.request_id.len(), 32);
        assert_eq!(
            (request.person.as_str(), request.other_person.as_str()),
            ("phone:1", "a:2")
        );
        Ok(Response::new(identity::MergeResponse {
            survivor_oneid: 4_294_967_296,
            loser_oneid: 4_294_967_297,
            log_index: 7,
            landed_log_index: 9,
        }))
    }

    async fn unmerge(
        &self,
        request: Request<identity::UnmergeRequest>,
    ) -> Result<Response<identity::UnmergeResponse>, Status> {
        self.enter("unmerge_person")?;
        assert_eq!(request.into_inner().request_id.len(), 32);
        Ok(Response::new(identity::UnmergeResponse {
            oneid: 4_294_967_297,
            holder_oneid: 4_294_967_296,
            log_index: 10,
            landed_log_index: 12,
        }))
    }

    async fn lift(
        &self,
        request: Request<identity::LiftRequest>,
    ) -> Result<Response<identity::LiftResponse>, Status> {
        self.enter("lift_separation")?;
        assert_eq!(request.into_inner().request_id.len(), 32);
        Ok(Response::new(identity::LiftResponse {
            oneid: 4_294_967_296,
            other_oneid: 4_294_967_297,
            log_index: 13,
        }))
    }

    async fn unbind(
        &self,
        request: Request<identity::UnbindRequest>,
    ) -> Result<Response<identity::UnbindResponse>, Status> {
        self.enter("unbind_identifier")?;
        assert_eq!(request.into_inner().request_id.len(), 32);
        Ok(Response::new(identity::UnbindResponse {
            oneid: 4_294_967_296,
            log_index: 14,
        }))
    }

    async fn release(
        &self,
        request: Request<identity::ReleaseRequest>,
    ) -> Result<Response<identity::ReleaseResponse>, Status> {
        self.enter("release_identifier")?;
        assert_eq!(request.into_inner().request_id.len(), 32);
        Ok(Response::new(identity::ReleaseResponse { log_index: 15 }))
    }

    not_scripted!(repair_separations, identity::RepairSeparationsRequest);

    async fn reresolve(
        &self,
        request: Request<identity::ReresolveRequest>,
    ) -> Result<Response<identity::ReresolveResponse>, Status> {
        self.enter("reresolve")?;
        // It takes two calls: the second one waits for what the first has begun.
        let begun = request.into_inner().begun_log_index;
        Ok(Response::new(identity::ReresolveResponse {
            begun_log_index: 16,
            finished_log_index: if begun == 16 { 17 } else { 0 },
            people_left: if begun == 16 { 0 } else { 5 },
            people_merged: 3,
            people_split: 1,
            people_created: 1,
            people_changed: 5,
            people_unchanged: 1_200,
            people_kept: 0,
        }))
    }
}
