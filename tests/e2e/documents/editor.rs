//! The calls of an editor, optionally with a token.

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_proto::{
    channel::{GrpcChannel, connect},
    pb::{
        catalog::v1::{
            ApplyRequest, ApplyResponse, DeleteDocumentRequest, Document, DocumentEdit,
            GetDocumentsRequest, PlanRequest, PlanResponse, PreviewTagRequest, PreviewTagResponse,
            catalog_service_client::CatalogServiceClient,
            document_service_client::DocumentServiceClient,
        },
        insight::v1::{GroupCounts, group::Values},
        segment::v1::ReadAt,
    },
};
use tagma_tests::harness::request_with_token;
use tonic::{Code, Request, Status};

pub(crate) struct Editor {
    channel: GrpcChannel,
    token: Option<String>,
    /// The value of `now()` in previews.
    pub(crate) as_of_us: Option<i64>,
}

/// The message of a call that must have failed with this code.
pub(crate) fn rejection<T: std::fmt::Debug>(code: Code, result: Result<T>) -> String {
    let error = result.expect_err("the call must fail");
    let status: &Status = error.downcast_ref().expect("a status");
    assert_eq!(status.code(), code, "{status}");
    status.message().to_owned()
}

/// The gRPC code of the error kind `conflict`.
pub(crate) const CONFLICT: Code = Code::Aborted;

/// Each group as its value or as `low..high`, with its people.
pub(crate) fn counts(groups: &[GroupCounts]) -> Vec<(String, u64)> {
    let name = |one: &GroupCounts| match one.group.clone().and_then(|group| group.values) {
        Some(Values::Value(value)) => value,
        Some(Values::Bin(bin)) => format!("{}..{}", bin.low, bin.high),
        None => String::new(),
    };
    let groups = groups.iter();
    groups.map(|one| (name(one), one.counts[0])).collect()
}

fn edits(document: &Value, revision: u64) -> Vec<DocumentEdit> {
    let json = document.to_string();
    vec![DocumentEdit { json, revision }]
}

impl Editor {
    pub(crate) fn new(endpoint: &str, token: Option<&str>) -> Result<Self> {
        Ok(Self {
            channel: connect(endpoint)?,
            token: token.map(str::to_owned),
            as_of_us: None,
        })
    }

    fn request<T>(&self, message: T) -> Result<Request<T>> {
        request_with_token(self.token.as_deref(), message)
    }

    fn documents(&self) -> DocumentServiceClient {
        DocumentServiceClient::new(self.channel.clone())
    }

    pub(crate) async fn save(&self, document: &Value, revision: u64) -> Result<ApplyResponse> {
        self.save_once(document, revision, "").await
    }

    pub(crate) async fn save_once(
        &self,
        document: &Value,
        revision: u64,
        request_id: &str,
    ) -> Result<ApplyResponse> {
        let request = self.request(ApplyRequest {
            edits: edits(document, revision),
            request_id: request_id.to_owned(),
            ..ApplyRequest::default()
        })?;
        let mut client = CatalogServiceClient::new(self.channel.clone());
        Ok(client.apply(request).await?.into_inner())
    }

    pub(crate) async fn delete_tag_once(&self, tag: &str, id: &str) -> Result<ApplyResponse> {
        let request = self.request(ApplyRequest {
            delete_tags: vec![tag.to_owned()],
            request_id: id.to_owned(),
            ..ApplyRequest::default()
        })?;
        let mut client = CatalogServiceClient::new(self.channel.clone());
        Ok(client.apply(request).await?.into_inner())
    }

    pub(crate) async fn plan(&self, document: &Value, revision: u64) -> Result<PlanResponse> {
        let request = self.request(PlanRequest {
            edits: edits(document, revision),
            ..PlanRequest::default()
        })?;
        let mut client = CatalogServiceClient::new(self.channel.clone());
        Ok(client.plan(request).await?.into_inner())
    }

    pub(crate) async fn list(&self, kind: &str, names: &[&str]) -> Result<Vec<Document>> {
        let request = self.request(GetDocumentsRequest {
            kind: kind.to_owned(),
            names: names.iter().map(|name| (*name).to_owned()).collect(),
            ..GetDocumentsRequest::default()
        })?;
        let response = self.documents().get_documents(request).await?;
        Ok(response.into_inner().documents)
    }

    pub(crate) async fn names(&self, kind: &str) -> Result<Vec<String>> {
        let documents = self.list(kind, &[]).await?.into_iter();
        Ok(documents.map(|document| document.name).collect())
    }

    pub(crate) async fn open(&self, kind: &str, name: &str) -> Result<Document> {
        self.list(kind, &[name]).await?.pop().context("no document")
    }

    pub(crate) async fn preview(&self, tag: &Value, sample: u32) -> Result<PreviewTagResponse> {
        let at = ReadAt {
            as_of_unix_us: self.as_of_us,
            linearizable: true,
            ..ReadAt::default()
        };
        let request = self.request(PreviewTagRequest {
            json: tag.to_string(),
            sample,
            at: Some(at),
        })?;
        Ok(self.documents().preview_tag(request).await?.into_inner())
    }

    pub(crate) async fn delete_view(&self, name: &str) -> Result<()> {
        self.delete("view", name, 0, "").await
    }

    pub(crate) async fn delete(
        &self,
        kind: &str,
        name: &str,
        revision: u64,
        request_id: &str,
    ) -> Result<()> {
        let request = self.request(DeleteDocumentRequest {
            kind: kind.to_owned(),
            name: name.to_owned(),
            revision,
            request_id: request_id.to_owned(),
            keep_files: false,
        })?;
        self.documents().delete_document(request).await?;
        Ok(())
    }
}
