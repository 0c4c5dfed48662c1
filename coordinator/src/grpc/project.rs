//! ProjectService.

use tagma_proto::pb::catalog::v1::{
    GetProjectRequest, GetProjectResponse, SampleFile, SourceFile,
    project_service_server::{ProjectService, ProjectServiceServer},
};
use tonic::{Request, Response, Status, service::Routes};

use super::convert::status;
use crate::service::{
    Context,
    project::{self, ProjectFile},
};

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
        let files = project::files(&self.context, &request.template).map_err(status)?;
        let samples = if request.with_samples {
            project::samples(&self.context, request.template)
                .await
                .map_err(status)?
        } else {
            Vec::new()
        };
        let samples = samples.into_iter().map(|sample| SampleFile {
            table: sample.name,
            csv: sample.text,
        });
        let source = |ProjectFile { name, text }| SourceFile { name, text };
        Ok(Response::new(GetProjectResponse {
            definitions: files.definitions.into_iter().map(source).collect(),
            campaigns: files.campaigns.into_iter().map(source).collect(),
            samples: samples.collect(),
        }))
    }
}
