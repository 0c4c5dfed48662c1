//! The calls of a backup, on the line that every command has.

use tagma_proto::{
    MESSAGE_BYTES_MAX, RemoteError,
    pb::cluster::v1::{
        BeginBackupRequest, BeginBackupResponse, EndBackupRequest, EndBackupResponse,
        ExtendBackupRequest, ExtendBackupResponse, ReadObjectRequest, ReadObjectResponse,
        backup_service_client::BackupServiceClient,
    },
};

use crate::{Connection, retries::Repeat};

impl Connection {
    /// Begins a backup. One that is begun twice, since an answer was lost, expires.
    pub async fn begin_backup(&self) -> Result<BeginBackupResponse, RemoteError> {
        let request = BeginBackupRequest {};
        self.call(request, Repeat::Freely, |channel, request| async move {
            let mut client = BackupServiceClient::new(channel);
            client.begin_backup(request).await
        })
        .await
    }

    /// Tells that a backup goes on.
    pub async fn extend_backup(&self, backup: u64) -> Result<ExtendBackupResponse, RemoteError> {
        let request = ExtendBackupRequest { backup };
        self.call(request, Repeat::Freely, |channel, request| async move {
            let mut client = BackupServiceClient::new(channel);
            client.extend_backup(request).await
        })
        .await
    }

    /// Reads a part of an object.
    pub async fn read_object(
        &self,
        request: ReadObjectRequest,
    ) -> Result<ReadObjectResponse, RemoteError> {
        self.call(request, Repeat::Freely, |channel, request| async move {
            let client = BackupServiceClient::new(channel);
            let mut client = client.max_decoding_message_size(MESSAGE_BYTES_MAX);
            client.read_object(request).await
        })
        .await
    }

    /// Ends a backup.
    pub async fn end_backup(&self, backup: u64) -> Result<EndBackupResponse, RemoteError> {
        let request = EndBackupRequest { backup };
        self.call(request, Repeat::Freely, |channel, request| async move {
            let mut client = BackupServiceClient::new(channel);
            client.end_backup(request).await
        })
        .await
    }
}
