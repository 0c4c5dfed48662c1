//! ProjectService.

use tagma_proto::pb::catalog::v1::{
    GetProjectRequest, GetProjectResponse, SampleFile,
    project_service_server::{ProjectService, ProjectServiceServer},
};
use tonic::{Request, Response, Status, service::Routes};

use super::convert::status;
use crate::service::{Context, project};

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    let context = context.clone();
    routes.add_service(ProjectServiceServer::new(Projects { context }))
}

struct Projects {
    context: Context,
}

#[tagma_macros::async_impl]
impl ProjectService for Projects {
    async fn get_project(
        &self,
        request: Request<GetProjectRequest>,
    ) -> Result<Response<GetProjectResponse>, Status> {
        let request = request.into_inner();
        let template = project::template(&request.template).map_err(status)?;
        let samples = if request.with_samples {
            project::samples(&self.context, template)
                .await
                .map_err(status)?
        } else {
            Vec::new()
        };
        let samples = samples.into_iter().map(|sample| SampleFile {
            table: sample.table.to_owned(),
            csv: sample.csv,
        });
        Ok(Response::new(GetProjectResponse {
            definitions: template.definitions(),
            campaigns: template.campaigns(),
            samples: samples.collect(),
        }))
    }
}
