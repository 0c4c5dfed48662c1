//! Short forms of the upload and export calls, optionally with a token.

use anyhow::{Context, Result};
use futures::TryStreamExt;
use tagma_proto::{
    channel::{GrpcChannel, connect},
    pb::{
        export::v1::{
            ExportFile, ExportMembersRequest, ExportQueryRequest, FileFormat,
            export_service_client::ExportServiceClient,
        },
        ingest::v1::{
            self as ingest, FileOptions, IdentifierMapping, Upload, UploadState, UploadTarget,
            upload_service_client::UploadServiceClient,
        },
        segment::v1::{ListChange, ListHeader, MembersRequest, WriteListResponse},
        sql::v1::QueryRequest,
    },
};
use tagma_tests::harness::request_with_token;
use tonic::{Code, Request, Status};

pub(crate) struct Files {
    channel: GrpcChannel,
    token: Option<String>,
}

/// The code and message of a call that must have failed.
#[track_caller]
pub(crate) fn rejection<T: std::fmt::Debug>(result: Result<T>) -> (Code, String) {
    let error = result.expect_err("the call is rejected");
    let status: &Status = error.downcast_ref().expect("a gRPC status");
    (status.code(), status.message().to_owned())
}

pub(crate) fn identifier(of: &str, column: &str) -> IdentifierMapping {
    IdentifierMapping {
        r#type: of.to_owned(),
        column: column.to_owned(),
        normalize: String::new(),
    }
}

/// An existing table.
pub(crate) fn table(name: &str) -> UploadTarget {
    UploadTarget {
        table: name.to_owned(),
        ..UploadTarget::default()
    }
}

/// A new table of events whose column `column` holds phone numbers.
pub(crate) fn new_table(name: &str, column: &str) -> UploadTarget {
    UploadTarget {
        create: true,
        identifiers: vec![IdentifierMapping {
            normalize: "phone:CN".to_owned(),
            ..identifier("phone", column)
        }],
        ..table(name)
    }
}

pub(crate) fn members(expr: &str, with: &[&str]) -> MembersRequest {
    MembersRequest {
        expression: Some(expr.to_owned().into()),
        with: with.iter().map(ToString::to_string).collect(),
        identifiers: vec!["phone".to_owned()],
        ..MembersRequest::default()
    }
}

pub(crate) fn file(format: FileFormat) -> ExportFile {
    ExportFile {
        format: format.into(),
        ..ExportFile::default()
    }
}

impl Files {
    pub(crate) fn new(endpoint: &str, token: Option<&str>) -> Result<Self> {
        Ok(Self {
            channel: connect(endpoint)?,
            token: token.map(str::to_owned),
        })
    }

    fn request<T>(&self, message: T) -> Result<Request<T>> {
        request_with_token(self.token.as_deref(), message)
    }

    fn uploads(&self) -> UploadServiceClient {
        UploadServiceClient::new(self.channel.clone())
    }

    pub(crate) async fn create(&self, file: &str, size: usize) -> Result<String> {
        let request = self.request(ingest::CreateUploadRequest {
            file: file.to_owned(),
            size_bytes: size as u64,
            modified_unix_ms: 0,
        })?;
        let response = self.uploads().create_upload(request).await?.into_inner();
        Ok(response.upload.context("no upload")?.id)
    }

    pub(crate) async fn put(&self, id: &str, offset: usize, data: &[u8]) -> Result<Upload> {
        let request = self.request(ingest::PutUploadPartRequest {
            id: id.to_owned(),
            offset: offset as u64,
            data: data.to_vec().into(),
        })?;
        let response = self.uploads().put_upload_part(request).await?.into_inner();
        response.upload.context("no upload")
    }

    /// Uploads a whole file, and returns its ID.
    pub(crate) async fn stage(&self, file: &str, content: &[u8]) -> Result<String> {
        const PART_BYTES: usize = 2 << 20;
        let id = self.create(file, content.len()).await?;
        for (number, part) in content.chunks(PART_BYTES).enumerate() {
            self.put(&id, number * PART_BYTES, part).await?;
        }
        Ok(id)
    }

    pub(crate) async fn preview(
        &self,
        id: &str,
        options: Option<FileOptions>,
        target: Option<UploadTarget>,
    ) -> Result<ingest::PreviewUploadResponse> {
        let request = self.request(ingest::PreviewUploadRequest {
            estimates_effect: false,
            id: id.to_owned(),
            options,
            target,
        })?;
        Ok(self.uploads().preview_upload(request).await?.into_inner())
    }

    pub(crate) async fn start(&self, id: &str, target: UploadTarget, strict: bool) -> Result<()> {
        let request = self.request(ingest::LoadUploadRequest {
            id: id.to_owned(),
            options: None,
            target: Some(target),
            strict,
            tags: Vec::new(),
        })?;
        self.uploads().load_upload(request).await?;
        Ok(())
    }

    pub(crate) async fn start_with_tags(
        &self,
        id: &str,
        target: UploadTarget,
        tags: Vec<String>,
    ) -> Result<()> {
        let request = self.request(ingest::LoadUploadRequest {
            id: id.to_owned(),
            target: Some(target),
            tags,
            ..ingest::LoadUploadRequest::default()
        })?;
        self.uploads().load_upload(request).await?;
        Ok(())
    }

    pub(crate) async fn get(&self, id: &str, wait_ms: u32) -> Result<Upload> {
        let id = id.to_owned();
        let request = self.request(ingest::GetUploadRequest { id, wait_ms })?;
        let response = self.uploads().get_upload(request).await?.into_inner();
        response.upload.context("no upload")
    }

    pub(crate) async fn ended(&self, id: &str) -> Result<Upload> {
        loop {
            let upload = self.get(id, 10_000).await?;
            if upload.state() != UploadState::Loading {
                return Ok(upload);
            }
        }
    }

    /// Runs a load that must succeed.
    pub(crate) async fn load(&self, id: &str, to: UploadTarget) -> Result<ingest::UploadReport> {
        self.start(id, to, false).await?;
        let upload = self.ended(id).await?;
        upload
            .report
            .with_context(|| format!("{:?}", upload.failure))
    }

    pub(crate) async fn cancel(&self, id: &str) -> Result<()> {
        let request = self.request(ingest::CancelUploadRequest { id: id.to_owned() })?;
        self.uploads().cancel_upload(request).await?;
        Ok(())
    }

    pub(crate) async fn delete(&self, id: &str) -> Result<()> {
        let request = self.request(ingest::DeleteUploadRequest { id: id.to_owned() })?;
        self.uploads().delete_upload(request).await?;
        Ok(())
    }

    pub(crate) async fn list(
        &self,
        id: &str,
        options: Option<FileOptions>,
        name: &str,
        column: IdentifierMapping,
    ) -> Result<WriteListResponse> {
        let request = self.request(ingest::WriteListFromUploadRequest {
            id: id.to_owned(),
            options,
            header: Some(ListHeader {
                name: name.to_owned(),
                change: ListChange::Create.into(),
                ..ListHeader::default()
            }),
            identifiers: vec![column],
        })?;
        let response = self.uploads().write_list_from_upload(request).await?;
        response.into_inner().outcome.context("no outcome")
    }

    /// The name and the bytes of the file.
    pub(crate) async fn export_members(
        &self,
        members: MembersRequest,
        file: ExportFile,
    ) -> Result<(String, Vec<u8>)> {
        let (members, file) = (Some(members), Some(file));
        let request = self.request(ExportMembersRequest { members, file })?;
        let mut client = ExportServiceClient::new(self.channel.clone());
        let messages = client.export_members(request).await?.into_inner();
        let messages: Vec<_> = messages.try_collect().await?;
        let name = messages.iter().map(|m| m.file_name.as_str()).collect();
        Ok((name, messages.into_iter().flat_map(|m| m.data).collect()))
    }

    pub(crate) async fn export_query(&self, sql: &str, format: FileFormat) -> Result<Vec<u8>> {
        let request = self.request(ExportQueryRequest {
            query: Some(QueryRequest {
                sql: sql.to_owned(),
                ..QueryRequest::default()
            }),
            file: Some(file(format)),
        })?;
        let mut client = ExportServiceClient::new(self.channel.clone());
        let messages = client.export_query(request).await?.into_inner();
        let messages: Vec<_> = messages.try_collect().await?;
        Ok(messages.into_iter().flat_map(|m| m.data).collect())
    }
}
