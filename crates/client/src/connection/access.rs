//! Calls for logins, users, tokens and the audit log.

use tagma_proto::{
    RemoteError,
    pb::access::v1::{
        self as access, access_service_client::AccessServiceClient,
        audit_service_client::AuditServiceClient, auth_service_client::AuthServiceClient,
    },
};

calls! {
    /// Opens a session. A retry may leave an unused session behind, which expires.
    login: AuthServiceClient.login(access::LoginRequest) -> access::LoginResponse;
    /// Ends the connection's session.
    logout: AuthServiceClient.logout(access::LogoutRequest) -> access::LogoutResponse;
    /// Describes the caller.
    who_am_i: AuthServiceClient.who_am_i(access::WhoAmIRequest) -> access::WhoAmIResponse;
    /// Creates a user.
    create_user: AccessServiceClient.create_user(access::CreateUserRequest)
        -> access::CreateUserResponse;
    /// Changes a user.
    update_user: AccessServiceClient.update_user(access::UpdateUserRequest)
        -> access::UpdateUserResponse;
    /// Deletes a user.
    delete_user: AccessServiceClient.delete_user(access::DeleteUserRequest)
        -> access::DeleteUserResponse;
    /// Lists the users.
    list_users: AccessServiceClient.list_users(access::ListUsersRequest)
        -> access::ListUsersResponse;
    /// Creates a token. If a response is lost, the retry fails and names the token to revoke.
    create_token: AccessServiceClient.create_token(access::CreateTokenRequest)
        -> access::CreateTokenResponse;
    /// Lists tokens.
    list_tokens: AccessServiceClient.list_tokens(access::ListTokensRequest)
        -> access::ListTokensResponse;
    /// Revokes a token.
    revoke_token: AccessServiceClient.revoke_token(access::RevokeTokenRequest)
        -> access::RevokeTokenResponse;
    /// Returns one page of the audit log.
    list_audit_records: AuditServiceClient.list_audit_records(access::ListAuditRecordsRequest)
        -> access::ListAuditRecordsResponse;
    /// Verifies the audit log.
    verify_audit_log: AuditServiceClient.verify_audit_log(access::VerifyAuditLogRequest)
        -> access::VerifyAuditLogResponse;
}

impl crate::Connection {
    /// Changes the caller's password. Not retried, because a retry would count as a failed login.
    ///
    /// # Errors
    /// The coordinator's error, or `Unavailable` if none responds.
    pub async fn change_password(
        &self,
        request: access::ChangePasswordRequest,
    ) -> Result<access::ChangePasswordResponse, RemoteError> {
        call!(self, Never, AuthServiceClient.change_password(request))
    }
}
