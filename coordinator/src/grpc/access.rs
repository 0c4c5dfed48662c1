//! AuthService and AccessService, and the login in a Flight SQL handshake.

use std::time::Duration;

use tagma_auth::{ApiToken, Password, basic_credentials};
use tagma_core::{
    ErrorKind,
    access::{Grant, Permission},
    catalog::accounts::{TokenKind, User, check_account_name},
};
use tagma_proto::messages_to_wire;
use tagma_proto::pb::access::v1::{
    self as pb,
    access_service_server::{AccessService, AccessServiceServer},
    auth_service_server::{AuthService, AuthServiceServer},
    sidebar_service_server::SidebarServiceServer,
};
use tonic::{Request, Response, Status, metadata::AsciiMetadataValue, service::Routes};

use super::{
    convert::{request_id, status},
    forward::Forwarder,
    guard::caller,
    rpc_table::Handlers,
};
use crate::{
    error::Error,
    service::{
        Caller, Context,
        access::{AccountService, GrantPatch, IssuedToken, OidcUserEntry, TokenEntry, UserPatch},
    },
};

const AUTHORIZATION: &str = "authorization";

/// Maximum size of an AuthService request, which an unauthenticated client can send.
const AUTH_MESSAGE_BYTES_MAX: usize = 16 * 1024;

/// Adds AuthService, SidebarService and AccessService.
pub(super) fn add_services(routes: Routes, context: &Context) -> Routes {
    let auth = AuthServiceServer::new(Accounts::new(context));
    let sidebar = SidebarServiceServer::new(Handlers::new(context));
    routes
        .add_service(sidebar.max_decoding_message_size(AUTH_MESSAGE_BYTES_MAX))
        .add_service(auth.max_decoding_message_size(AUTH_MESSAGE_BYTES_MAX))
        .add_service(AccessServiceServer::new(Accounts::new(context)))
}

/// Serves AuthService and AccessService.
pub(super) struct Accounts {
    service: AccountService,
    forwarder: Forwarder,
}

impl Accounts {
    pub(super) fn new(context: &Context) -> Self {
        Self {
            service: AccountService::new(context.clone()),
            forwarder: Forwarder::new(context),
        }
    }

    /// The `authorization` header with which a Flight SQL handshake responds. Basic credentials
    /// open a session, and a valid token is returned as it is.
    pub(super) async fn handshake(
        &self,
        mut request: Request<()>,
    ) -> Result<AsciiMetadataValue, Status> {
        if !self.service.is_enabled() {
            // Drivers that were given a user name and password expect some token.
            return Ok(AsciiMetadataValue::from_static("Bearer anybody"));
        }
        let header = request.metadata_mut().remove(AUTHORIZATION);
        let text = header.as_ref().and_then(|header| header.to_str().ok());
        let basic = basic_credentials(text.unwrap_or_default());
        let bearer = match basic.map_err(Into::into).map_err(status)? {
            Some((user, password)) => {
                let password = password.expose().to_owned();
                let login = request.map(|()| pb::LoginRequest { user, password });
                format!("Bearer {}", self.login(login).await?.into_inner().secret)
            }
            None => {
                self.service.check_token(text).await.map_err(status)?;
                text.unwrap_or_default().to_owned()
            }
        };
        let value = bearer.parse::<AsciiMetadataValue>();
        value.map_err(|error| status(Error::wrap(ErrorKind::Internal, &error)))
    }
}

#[tagma_macros::async_impl]
impl AuthService for Accounts {
    async fn login(
        &self,
        request: Request<pb::LoginRequest>,
    ) -> Result<Response<pb::LoginResponse>, Status> {
        let caller = &caller(&request)?;
        self.service.note_login(caller, &request.get_ref().user);
        let here = |request: pb::LoginRequest| async move {
            let password = Password::new(request.password);
            let issued = self.service.login(caller, &request.user, password).await;
            let (secret, token) = issued_token(issued.map_err(status)?);
            Ok(pb::LoginResponse { secret, token })
        };
        let response = self.forwarder.led(request, here).await?;
        note_token(caller, response.get_ref().token.as_ref());
        Ok(response)
    }

    async fn logout(
        &self,
        request: Request<pb::LogoutRequest>,
    ) -> Result<Response<pb::LogoutResponse>, Status> {
        let caller = &caller(&request)?;
        let here = |_| async move {
            let session_ended = self.service.logout(caller).await.map_err(status)?;
            Ok(pb::LogoutResponse { session_ended })
        };
        self.forwarder.led(request, here).await
    }

    async fn who_am_i(
        &self,
        request: Request<pb::WhoAmIRequest>,
    ) -> Result<Response<pb::WhoAmIResponse>, Status> {
        let caller = caller(&request)?;
        let (principal, own) = self.service.who_am_i(&caller).map_err(status)?;
        Ok(Response::new(pb::WhoAmIResponse {
            grant: Some(grant(&principal.grant)),
            permissions: names(principal.grant.permissions()),
            clearance: principal.grant.clearance().name().to_owned(),
            token: own.map(token),
            actor: principal.actor,
        }))
    }

    async fn change_password(
        &self,
        request: Request<pb::ChangePasswordRequest>,
    ) -> Result<Response<pb::ChangePasswordResponse>, Status> {
        let caller = &caller(&request)?;
        let here = |request: pb::ChangePasswordRequest| async move {
            let current = Password::new(request.current_password);
            let new = Password::new(request.new_password);
            let changed = self.service.change_password(caller, current, new).await;
            changed
                .map(|()| pb::ChangePasswordResponse {})
                .map_err(status)
        };
        self.forwarder.led(request, here).await
    }
}

#[tagma_macros::async_impl]
impl AccessService for Accounts {
    async fn create_user(
        &self,
        request: Request<pb::CreateUserRequest>,
    ) -> Result<Response<pb::CreateUserResponse>, Status> {
        let caller = &caller(&request)?;
        note_name(caller, "user", &request.get_ref().name);
        let here = |request: pb::CreateUserRequest| async move {
            let (password, id) = (
                Password::new(request.password),
                request_id(request.request_id),
            );
            let grant = grant_patch(request.grant.unwrap_or_default());
            let scope = grant.scope.clone().unwrap_or_default();
            let (name, wecom) = (&request.name, &request.wecom_user_id);
            let created = self
                .service
                .create_user(caller, name, password, &grant, wecom, id);
            let created = created.await.map_err(status)?;
            let warnings = AccountService::user_warnings(&created, &scope);
            let user = Some(user(created));
            let (warnings, warning_details) = messages_to_wire(&warnings);
            Ok(pb::CreateUserResponse {
                user,
                warnings,
                warning_details,
            })
        };
        let response = self.forwarder.led(request, here).await?;
        note_user(caller, response.get_ref().user.as_ref());
        Ok(response)
    }

    async fn update_user(
        &self,
        request: Request<pb::UpdateUserRequest>,
    ) -> Result<Response<pb::UpdateUserResponse>, Status> {
        let caller = &caller(&request)?;
        note_name(caller, "user", &request.get_ref().name);
        if request.get_ref().password.is_some() {
            caller.note("password_reset", true);
        }
        let here = |request: pb::UpdateUserRequest| async move {
            let scope = request.scope.clone().unwrap_or_default();
            let patch = UserPatch {
                grant: GrantPatch {
                    role: request.role,
                    permit: request.permit.map(|list| list.names),
                    deny: request.deny.map(|list| list.names),
                    clearance: request.clearance,
                    scope: request.scope,
                },
                disabled: request.disabled,
                password: request.password.map(Password::new),
                wecom_user_id: request.wecom_user_id,
            };
            let id = request_id(request.request_id);
            let updated = self.service.update_user(caller, &request.name, patch, id);
            let updated = updated.await.map_err(status)?;
            let warnings = AccountService::user_warnings(&updated, &scope);
            let user = Some(user(updated));
            let (warnings, warning_details) = messages_to_wire(&warnings);
            Ok(pb::UpdateUserResponse {
                user,
                warnings,
                warning_details,
            })
        };
        let response = self.forwarder.led(request, here).await?;
        note_user(caller, response.get_ref().user.as_ref());
        Ok(response)
    }

    async fn delete_user(
        &self,
        request: Request<pb::DeleteUserRequest>,
    ) -> Result<Response<pb::DeleteUserResponse>, Status> {
        let caller = &caller(&request)?;
        let name = &request.get_ref().name;
        note_name(caller, "user", name);
        if self.service.knows_oidc_user(name) {
            caller.note("user", name);
        }
        let here = |request: pb::DeleteUserRequest| async move {
            let id = request_id(request.request_id);
            let deleted = self.service.delete_user(caller, &request.name, id).await;
            deleted.map(|()| pb::DeleteUserResponse {}).map_err(status)
        };
        self.forwarder.led(request, here).await
    }

    async fn list_users(
        &self,
        _: Request<pb::ListUsersRequest>,
    ) -> Result<Response<pb::ListUsersResponse>, Status> {
        let users = self.service.users().await.map_err(status)?;
        let users = users.into_iter().map(user).collect();
        let oidc_users = Vec::from_iter(self.service.oidc_users().into_iter().map(oidc_user));
        Ok(Response::new(pb::ListUsersResponse { users, oidc_users }))
    }

    async fn create_token(
        &self,
        request: Request<pb::CreateTokenRequest>,
    ) -> Result<Response<pb::CreateTokenResponse>, Status> {
        let caller = &caller(&request)?;
        note_name(caller, "name", &request.get_ref().name);
        let here = |request: pb::CreateTokenRequest| async move {
            let seconds = request.lifetime_seconds;
            let lifetime = (seconds > 0).then(|| Duration::from_secs(seconds));
            let grant = request.grant.map(grant_patch);
            let (name, trusted) = (&request.name, request.trusted);
            let issued = self
                .service
                .create_token(caller, name, grant, lifetime, trusted);
            let issued = issued.await.map_err(status)?;
            let (secret, token) = issued_token(issued);
            Ok(pb::CreateTokenResponse {
                secret,
                token,
                ..pb::CreateTokenResponse::default()
            })
        };
        let response = self.forwarder.led(request, here).await?;
        note_token(caller, response.get_ref().token.as_ref());
        Ok(response)
    }

    async fn list_tokens(
        &self,
        request: Request<pb::ListTokensRequest>,
    ) -> Result<Response<pb::ListTokensResponse>, Status> {
        let caller = caller(&request)?;
        let request = request.into_inner();
        let user = Some(request.user.as_str()).filter(|user| !user.is_empty());
        let tokens = self.service.tokens(&caller, user, request.all).await;
        let tokens = tokens.map_err(status)?.into_iter().map(token).collect();
        Ok(Response::new(pb::ListTokensResponse { tokens }))
    }

    async fn revoke_token(
        &self,
        request: Request<pb::RevokeTokenRequest>,
    ) -> Result<Response<pb::RevokeTokenResponse>, Status> {
        let caller = &caller(&request)?;
        if ApiToken::is_id(&request.get_ref().id) {
            caller.note("token", &request.get_ref().id);
        }
        let here = |request: pb::RevokeTokenRequest| async move {
            let revoked = self.service.revoke_token(caller, &request.id).await;
            let token = Some(token(revoked.map_err(status)?));
            Ok(pb::RevokeTokenResponse { token })
        };
        self.forwarder.led(request, here).await
    }
}

/// Adds a name to the audit record only if it is valid: an invalid one may be a pasted secret.
fn note_name(caller: &Caller, key: &str, name: &str) {
    let name = name.to_ascii_lowercase();
    if check_account_name(&name).is_ok() {
        caller.note(key, name);
    }
}

fn note_user(caller: &Caller, user: Option<&pb::User>) {
    if let Some(user) = user {
        caller.note("disabled", user.disabled);
        note_grant(caller, user.grant.as_ref());
        if !user.wecom_user_id.is_empty() {
            caller.note("wecom_user_id", &user.wecom_user_id);
        }
    }
}

fn note_token(caller: &Caller, token: Option<&pb::Token>) {
    if let Some(token) = token {
        caller.note("token", &token.id);
        note_grant(caller, token.grant.as_ref());
        if token.trusted {
            caller.note("trusted", true);
        }
    }
}

/// Adds a grant to the audit record, without the text of its row scope, which can contain
/// identifier values.
fn note_grant(caller: &Caller, grant: Option<&pb::Grant>) {
    let Some(grant) = grant else { return };
    let is_scoped = !grant.scope.is_empty();
    for (key, value) in [
        ("role", grant.role.as_str()),
        ("permit", &grant.permit.join(",")),
        ("deny", &grant.deny.join(",")),
        ("clearance", &grant.clearance),
        ("scoped", if is_scoped { "true" } else { "" }),
    ] {
        if !value.is_empty() {
            caller.note(key, value);
        }
    }
}

fn grant_patch(grant: pb::Grant) -> GrantPatch {
    GrantPatch {
        role: Some(grant.role),
        permit: Some(grant.permit),
        deny: Some(grant.deny),
        clearance: Some(grant.clearance),
        scope: Some(grant.scope),
    }
}

fn names(permissions: impl Iterator<Item = Permission>) -> Vec<String> {
    permissions.map(|one| one.name().to_owned()).collect()
}

fn grant(grant: &Grant) -> pb::Grant {
    pb::Grant {
        role: grant.role.name().to_owned(),
        permit: names(grant.permit.iter().copied()),
        deny: names(grant.deny.iter().copied()),
        clearance: grant.clearance.map_or("", |level| level.name()).to_owned(),
        scope: grant.scope.clone().unwrap_or_default(),
    }
}

fn user((name, user): (String, User)) -> pb::User {
    pb::User {
        name,
        grant: Some(grant(&user.grant)),
        disabled: user.disabled,
        created_by: user.created_by,
        created_unix_us: user.created_at,
        wecom_user_id: user.wecom_user_id,
    }
}

fn oidc_user(entry: OidcUserEntry) -> pb::OidcUser {
    pb::OidcUser {
        name: entry.actor,
        grant: entry.user.grant().map(grant),
        confirmed_unix_us: entry.user.confirmed_at,
        expires_unix_us: entry.user.expires_at,
        active: entry.is_active,
    }
}

fn token(entry: TokenEntry) -> pb::Token {
    let state = entry.state().to_owned();
    let TokenEntry { id, token } = entry;
    let (kind, user, grant) = match token.kind {
        TokenKind::Session(user) => ("session", user, None),
        TokenKind::Personal(user) => ("personal", user, None),
        TokenKind::Standalone(own) => ("standalone", String::new(), Some(grant(&own))),
    };
    pb::Token {
        id,
        name: token.name,
        kind: kind.to_owned(),
        user,
        grant,
        state,
        expires_unix_us: token.expires_at,
        created_by: token.created_by,
        created_unix_us: token.created_at,
        trusted: token.trusted,
    }
}

fn issued_token(issued: IssuedToken) -> (String, Option<pb::Token>) {
    (issued.secret.expose().to_owned(), Some(token(issued.entry)))
}
